# The production image. See docs/operators/deployment.md#docker-compose.
FROM python:3.14-slim AS base

FROM base AS build
WORKDIR /src
COPY requirements/build.txt requirements/tracing.txt requirements/
# The build backend stays in this stage. Sarvex and its dependencies go into /opt/sarvex.
RUN python -m pip install --no-cache-dir --require-hashes --only-binary=:all: -r requirements/build.txt \
 && python -m venv --without-pip /opt/sarvex \
 && python -m pip --python /opt/sarvex/bin/python install --no-cache-dir --require-hashes --only-binary=:all: -r requirements/tracing.txt
COPY . .
RUN python -m pip wheel --no-cache-dir --no-index --no-deps --no-build-isolation --wheel-dir dist . \
 && python -m pip --python /opt/sarvex/bin/python install --no-cache-dir --no-index dist/sarvex-*.whl

FROM base
RUN useradd --uid 10001 --user-group --create-home --home-dir /var/lib/sarvex sarvex \
 && install -d -o sarvex -g sarvex /var/lib/sarvex/revocations
COPY --from=build /opt/sarvex /opt/sarvex
ENV PATH=/opt/sarvex/bin:$PATH \
    PORT=8000 \
    PYTHONUNBUFFERED=1 \
    SARVEX_HOME=/var/lib/sarvex
WORKDIR /var/lib/sarvex
USER 10001
EXPOSE 8000
# For the web process; disable it for the others. http.client ignores proxy variables.
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s \
    CMD ["python", "-c", "import http.client, os, sys; web = http.client.HTTPConnection('127.0.0.1', int(os.environ['PORT'])); web.request('GET', '/readyz'); sys.exit(web.getresponse().status != 200)"]
ENTRYPOINT ["sarvex"]
CMD ["web", "--host", "0.0.0.0"]
