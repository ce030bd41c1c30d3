# The PostgreSQL server of compose.standby.yaml. Build it in the root of the repository.
ARG BASE=debian:12
FROM $BASE
COPY deploy/packages.txt deploy/install-packages.sh /tmp/deploy/
RUN mkdir -p /etc/postgresql-common/createcluster.d \
 && echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/none.conf \
 && /tmp/deploy/install-packages.sh postgres \
 && apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/deploy \
 && useradd --system --uid 10001 --user-group --no-create-home --home-dir /nonexistent penstock \
 && install -d -o penstock -g penstock -m 700 /var/lib/penstock/database /var/lib/penstock/login
COPY deploy/postgres/start.sh /usr/local/bin/start-postgres
COPY examples/billing.sql /usr/local/share/tables.sql
USER 10001
ENV PATH=/usr/lib/postgresql/15/bin:/usr/local/bin:/usr/bin PGHOST=/var/lib/penstock/database PGDATABASE=streams
EXPOSE 5432
# After SIGTERM, the server would wait for its clients.
STOPSIGNAL SIGINT
HEALTHCHECK --interval=2s --start-period=60s CMD ["pg_isready", "--host", "127.0.0.1"]
ENTRYPOINT ["start-postgres"]
