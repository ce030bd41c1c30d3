# The journal of durable sources. It joins the private library that penstock::net and penstock::mqtt share.
target_sources(penstock_tls PRIVATE journal.cpp journal_files.cpp)
