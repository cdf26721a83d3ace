# The part of the Makefile that builds and runs only some tests.

# ONLY names folders, programs or cases, as the suite prints them.
SELECTORS = $(foreach o,$(ONLY),$(OUT)/regress/$(firstword $(subst :, ,$o)))
SELECTED = $(filter $(SELECTORS) $(SELECTORS:=/%),$(TESTS) $(FUZZ:=_test))
# Unit tests start none of the programs, except for these two.
WITH_WEAVECTL = $(addprefix $(OUT)/regress/unit/,common/client/ctlclient_test \
	  weavectl/main_test)
$(WITH_WEAVECTL): | $(OUT)/weavectl
UNITS	= $(filter-out $(WITH_WEAVECTL),$(filter $(OUT)/regress/unit/%,$(SELECTED)))
OTHERS	= $(filter-out $(UNITS),$(SELECTED))

test:
	$(if $(SELECTED),,$(error name a folder, program or case, as in: \
	    make test ONLY=unit/common/sort_test))
	@etc/deps.sh $(DEPS_CHECK) $(if $(SLOW),$(DEPS_SLOW))
	@[ -z "$(filter $(OUT)/regress/etc/%,$(SELECTED))" ] || \
	    regress/cluster/tools.sh $(BUILD)/tools $(TOOLS_CHECK) || :
	@+$(BUILDING) $(if $(OTHERS),all $(SELECTED),units) $(if $(SLOW),tests-slow)
	@AGAIN_MAX=0 PROGRAMS="$(SELECTED:$(OUT)/regress/%=%)" \
	    regress/run/check.sh $(OUT) $(ONLY)

# Links unit tests with libraries that have only what these tests need.
units:
	@mkdir -p $(OUT) && rm -f $(OUT)/libneeded.a $(OUT)/libtest-needed.a
	@+regress/run/needed.sh $(OUT) $(UNITS:$(OUT)/%=%.c) regress/lib/test.c
	@$(MAKE) --no-print-directory NEEDED="$$(xargs <$(OUT)/needed)" $(UNITS)

# Replaces the files in regress/golden by what the programs print now.
golden:
	@RENEW_GOLDEN=yes $(MAKE) --no-print-directory test ONLY="$(patsubst \
	    regress/%.c,%,$(shell grep -rl golden_check regress/unit))"

.PHONY: golden test units
