-- The table of billing.cpp. It has no key, so a row that arrived twice would show.
create table bills (account text, number bigint, balance bigint);
