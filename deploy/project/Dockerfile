# The image of a CMake project, for its program and its workers. compose.sh builds it, with the project's folder as the context.
ARG TAG=latest

# These steps come before the project's files, so a changed source does not repeat them.
FROM penstock-compiler:$TAG AS build
ARG COMPONENTS
RUN deploy/project/add-components.sh $COMPONENTS
ARG PACKAGES
RUN deploy/project/add-packages.sh $PACKAGES
COPY . /opt/program/source
ARG PROGRAM
ARG CMAKE_OPTIONS
RUN deploy/project/build.sh "$PROGRAM" $CMAKE_OPTIONS

FROM penstock-worker:$TAG AS program
USER 0
ARG PACKAGES
COPY --from=build /out/setup /opt/program/setup
RUN xargs -a /opt/program/setup/packages.txt /opt/program/setup/add-packages.sh $PACKAGES
COPY --from=build /out/files /
USER 10001
ENV PENSTOCK_APP=/opt/program/run LD_LIBRARY_PATH=/opt/program/lib
