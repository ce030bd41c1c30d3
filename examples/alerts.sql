-- The tables of alerts.cpp.
create table devices (device text primary key, site text not null, max_celsius float8 not null);
create table readings (id bigint, device text, time timestamptz, celsius float8 check (celsius > -273.15));
create table alerts (device text, start timestamptz, highest float8, site text, too_hot bool, primary key (device, start));
insert into devices values ('oven', 'kitchen', 250), ('fridge', 'kitchen', 8);
