# `make help` lists the targets.
SHELL := /bin/sh
PYTHON ?= python$(shell cat .python-version)
VENV := .venv
BIN := $(VENV)/bin
SCRIPTS := requirements/scripts
SITE := .sarvex/docs
# Slow and system tests often wait for other processes, so they get three workers even on two CPUs.
WORKERS = $(if $(filter test-%,$@),3,logical --maxprocesses=3)
PYTEST = -m pytest -n $(or $(JOBS),$(if $(findstring -k,$(ARGS)),0,$(WORKERS)))
INSTALL_CLUSTER = for needed in "pg_ctl postgresql" "patroni patroni python3-etcd" "etcd etcd-server" haproxy pgbouncer; \
	do sh sarvex/dev/package.sh $$needed || exit; done
INSTALL_APART = $(BIN)/python -m pip install -qq --disable-pip-version-check --no-input --require-hashes --no-deps \
	--only-binary=:all: --upgrade --target $(VENV)/$(1) -r requirements/$(1).txt
.DEFAULT_GOAL := help
.PHONY: help run test test-slow test-system test-extended test-all coverage check lint check-scripts system-packages test-wheel test-shop conformance bench proof crash-matrix storms failover screenshots docs lock
MAKEFLAGS += --no-print-directory
# Some containers set it; then each of the hundred processes of a test run compiles Sarvex anew.
unexport PYTHONDONTWRITEBYTECODE

help: ## List the targets
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 23

run: ## Start a local stack and run the fifty-request demo (PORT, SARVEX_HOME, DEMO=0)
	@sh sarvex/dev/venv.sh "$(PYTHON)" run
	@DEMO=$(DEMO) $(BIN)/python -m sarvex.dev.run

test: ## Run the fast tests, before each commit (ARGS="-k name", JOBS=2)
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(BIN)/python $(PYTEST) --tier=fast $(ARGS)

test-slow: ## Run the other tests that need only Python: further cases, races, crashes (ARGS, JOBS)
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(BIN)/python $(PYTEST) --tier=slow $(ARGS)

test-system: ## Run the tests that need other programs: browser, proxies, packaging, upgrades (ARGS, JOBS)
	@$(MAKE) test-all TIERS=system

test-extended: ## Run the further combinations and repeats that .ci/run leaves out (ARGS, JOBS)
	@$(MAKE) test-all TIERS=extended

test-all: system-packages $(SCRIPTS)/node_modules/.package-lock.json ## Run the fast, slow and system tests (ARGS, JOBS, TIERS="slow system")
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(call INSTALL_APART,patroni)
	@$(call INSTALL_APART,releases)
	@$(BIN)/python $(PYTEST) $(addprefix --tier=,$(TIERS)) $(ARGS)

coverage: ## Run the fast tests and report branch coverage of the payment core (ARGS, JOBS)
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(BIN)/python -m coverage erase
	@$(BIN)/python -m coverage run $(PYTEST) --tier=fast $(ARGS)
	@$(BIN)/python -m coverage combine --quiet
	@$(BIN)/python -m coverage report
	@$(BIN)/python -m coverage html

check: lint test-all ## Run lint and test-all

lint: check-scripts ## Check style, types, import layers, migrations and deployment settings
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(BIN)/python -m sarvex.dev.lint

check-scripts: $(SCRIPTS)/node_modules/.package-lock.json ## Type-check the payment scripts against the providers' declarations
	@$(SCRIPTS)/node_modules/.bin/tsc --project $(SCRIPTS)
	@echo "lint: scripts: ok"

$(SCRIPTS)/node_modules/.package-lock.json: $(SCRIPTS)/package.json $(SCRIPTS)/package-lock.json
	@sh sarvex/dev/package.sh npm
	@cd $(SCRIPTS) && npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error

system-packages: ## Install the programs that test-system needs
	@sh sarvex/dev/chromium.sh
	@for program in caddy curl git nginx prometheus redis-server; do sh sarvex/dev/package.sh $$program || exit; done
	@sh sarvex/dev/package.sh systemd-analyze systemd
	@sh sarvex/dev/package.sh php php-cli
	@$(INSTALL_CLUSTER)

test-wheel: system-packages ## Run only the packaging and deployment tests of test-system
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(BIN)/python -m pytest tests/wheel

test-shop: ## Run the WooCommerce journeys against a disposable shop (TEST_SHOP_URL and its logins, ARGS)
	@test -n "$(TEST_SHOP_URL)" || { echo "sarvex: set TEST_SHOP_URL; see docs/contributors/contributing.md" >&2; exit 1; }
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@sh sarvex/dev/chromium.sh
	@$(BIN)/python -m pytest tests/real_shop $(ARGS)

conformance: ## Validate provider requests and responses against their schemas (SCHEMAS=folder)
	@test -n "$(SCHEMAS)" || { echo "sarvex: name the folder with the schemas: make conformance SCHEMAS=folder" >&2; exit 1; }
	@test -d "$(SCHEMAS)" || { echo "sarvex: SCHEMAS=$(SCHEMAS) is not a folder" >&2; exit 1; }
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@SARVEX_SCHEMAS="$$(CDPATH= cd "$(SCHEMAS)" && pwd)" $(BIN)/python -m pytest tests/conformance $(ARGS)

bench: ## Measure throughput, latency and the speed targets (ARGS=--targets, ARGS=--quick)
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(BIN)/python -m pip install -qq --disable-pip-version-check --no-input --require-hashes \
		--only-binary=:all: -r requirements/bench.txt
	@$(BIN)/python -m sarvex.dev.bench $(ARGS)

proof: ## Run all tests at full depth, the crash matrix and storms (an hour or more)
	@SARVEX_PROOF=full $(MAKE) test-all
	@$(MAKE) crash-matrix TIMES=$(or $(TIMES),3)
	@$(MAKE) storms

# These load the machine with several stacks.
crash-matrix storms failover: export SARVEX_TEST_PATIENCE ?= 600

crash-matrix: ## Kill a process at each step of a payment (TIMES=50, STACKS=8, ONLY="refund")
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(BIN)/python -m tests.crashes.matrix --times $(or $(TIMES),50) --stacks $(or $(STACKS),8) \
		--only "$(ONLY)"

storms: ## Kill processes and databases at random under load (TIMES=10, REQUESTS=500)
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(BIN)/python -m tests.crashes.matrix --storms $(or $(TIMES),10) --requests $(or $(REQUESTS),500)

failover: ## Fail the primary, a node and Redis during 2,000 purchases (ARGS=--short)
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@$(INSTALL_CLUSTER)
	@$(call INSTALL_APART,patroni)
	@$(BIN)/python -m tests.failover $(ARGS)

screenshots: $(SCRIPTS)/node_modules/.package-lock.json ## Retake the screenshots that the docs embed
	@sh sarvex/dev/venv.sh "$(PYTHON)" test
	@sh sarvex/dev/chromium.sh
	@rm -rf .sarvex/pictures
	@SARVEX_PROOF=full SARVEX_PICTURES=.sarvex/pictures $(BIN)/python -m pytest tests/journeys -q -k "EveryPage or (test_paying and stripe) or test_demo_pictures.py \
		or test_cards.py or test_week.py or test_getting_started.py or test_accounts.py or test_dashboard.py or test_repeats.py or test_shipping.py or test_exports.py"
	@$(BIN)/python -m tests.journeys.pictures .sarvex/pictures docs/images

# Sphinx reads one folder, so the changelog joins a copy of docs/.
docs: $(SITE)/venv/installed ## Build the manual as a searchable site; a broken link fails the build
	@rm -rf $(SITE)/source $(SITE)/html
	@cp -R docs $(SITE)/source
	@sed 's|](docs/|](|g' CHANGELOG.md >$(SITE)/source/changelog.md
	@$(SITE)/venv/bin/python -m sphinx --quiet --fail-on-warning --conf-dir docs \
		--doctree-dir $(SITE)/source/.doctrees $(SITE)/source $(SITE)/html
	@echo "docs: open $(SITE)/html/index.html"

$(SITE)/venv/installed: requirements/docs.txt
	@"$(PYTHON)" -m venv --clear $(@D)
	@$(@D)/bin/python -m pip install -qq --disable-pip-version-check --no-input --require-hashes --no-deps \
		--only-binary=:all: --no-compile -r $<
	@touch $@

lock: ## Lock the dependencies in requirements/*.txt (needs uv; UPGRADE=0 keeps their versions)
	@sh requirements/lock.sh
