# weaved. Needs GNU make, pkg-config, and gcc or clang.
#
# Targets: all (default) install uninstall clean
#          deb image
#          check check-arm64 check-guest demo soak fuzz lint bench deps deps-dev
#
# Objects and programs are built in build/, sanitized ones
# (SANITIZE=address,undefined) in build/sanitize/. V=1 shows the commands.
# SOAKS="NAME..." selects what "make soak" runs.

VERSION	= 0.1.0
BUILD	?= build
BASE	:= $(BUILD)$(if $(SANITIZE),/sanitize)
OUT	:= $(BASE)$(if $(CAUSES),/$(CAUSES))

PREFIX	?= /usr/local
SBINDIR	?= $(PREFIX)/sbin
BINDIR	?= $(PREFIX)/bin
MANDIR	?= $(PREFIX)/share/man
# Where container runtimes look for plugins: Debian's in /usr/lib/cni, others in
# /opt/cni/bin.
CNIBINDIR ?= $(if $(filter /usr,$(PREFIX)),/usr/lib/cni,/opt/cni/bin)
UNITDIR	?= $(PREFIX)/lib/systemd/system
CONFDIR	= /etc/weaved
INITDIR	= /etc/init.d
BASHDIR	?= $(PREFIX)/share/bash-completion/completions
ZSHDIR	?= $(PREFIX)/share/zsh/site-functions

CC	?= cc
AR	?= ar
PKG_CONFIG ?= pkg-config

# Each library as PKG-CONFIG-NAME:DEBIAN-PACKAGE.
LIBRARIES = libevent:libevent-dev libsodium:libsodium-dev \
	  yaml-0.1:libyaml-dev jansson:libjansson-dev \
	  libbsd-overlay:libbsd-dev libseccomp:libseccomp-dev \
	  libnl-3.0:libnl-3-dev libnftables:libnftables-dev \
	  libcurl:libcurl4-openssl-dev libbpf:libbpf-dev
PKGS	= $(foreach l,$(LIBRARIES),$(firstword $(subst :, ,$(l))))

LIBRARY_PACKAGES = libc6-dev \
	  $(foreach l,$(LIBRARIES),$(lastword $(subst :, ,$(l))))
DEPS	= clang gcc pkg-config $(LIBRARY_PACKAGES)
DEPS_DEMO = $(DEPS) iproute2 iputils-ping procps iperf3 tcpdump curl
DEPS_CHECK = $(DEPS_DEMO) atf-sh ethtool kyua libatf-dev mandoc nftables \
	  strace systemd containernetworking-plugins iptables libssl-dev prometheus \
	  python3-yaml busybox-static mmdebstrap podman runc systemd-container
DEPS_DEB = clang gcc make mmdebstrap pkg-config $(if $(filter aarch64,$(shell uname -m)),\
	  gcc-x86-64-linux-gnu,gcc-aarch64-linux-gnu)
DEPS_IMAGE = dpkg-dev golang-go golang-github-containernetworking-plugins-dev \
	  golang-github-mattn-go-shellwords-dev
DEPS_ARM64 = clang gcc-aarch64-linux-gnu kyua make mmdebstrap pkg-config \
	  qemu-user-static
DEPS_GUEST = $(DEPS) busybox-static cpio ethtool iproute2 kmod kyua libatf-dev \
	  libssl-dev nftables procps qemu-system-x86
DEPS_LINT = $(DEPS) binutils clang-format clang-tidy mandoc shellcheck
DEPS_FUZZ = $(DEPS) libclang-rt-14-dev
DEPS_BENCH = $(DEPS) iproute2 iputils-ping procps iperf3 ethtool jq \
	  gnuplot-nox wireguard-go wireguard-tools nebula tinc fastd openvpn \
	  openssl libatf-dev libssl-dev nftables

# Only targets that compile check for libraries. The others first install
# packages, then call make again.
GOALS	:= $(or $(MAKECMDGOALS),all)
ifneq ($(filter-out deps deps-dev print-deps clean uninstall deb image check check-arm64 check-guest demo soak fuzz lint bench,$(GOALS)),)
ifeq ($(shell command -v $(PKG_CONFIG)),)
$(error weaved needs $(PKG_CONFIG): apt-get install pkg-config, or make deps)
endif
ifeq ($(shell command -v $(firstword $(CC))),)
$(error weaved needs $(CC): apt-get install gcc, or make deps)
endif
ifeq ($(shell command -v clang),)
$(error weaved needs clang: apt-get install clang, or make deps)
endif
$(foreach l,$(LIBRARIES),$(if $(shell \
	  $(PKG_CONFIG) --exists $(firstword $(subst :, ,$(l))) || echo no),\
	  $(error weaved needs $(firstword $(subst :, ,$(l))): apt-get install \
	  $(lastword $(subst :, ,$(l))), or make deps)))

LIB_CFLAGS := $(shell $(PKG_CONFIG) --cflags $(PKGS))
LIBS	:= $(shell $(PKG_CONFIG) --libs $(PKGS)) -lpthread -lm

# Use the hardening flags that the compiler supports on this machine. The
# warning about snprintf truncation is off because the code relies on
# truncation.
OFFERED	:= $(foreach f,-ftrivial-auto-var-init=zero -fstack-clash-protection \
	  -fcf-protection -mbranch-protection=standard -Wno-format-truncation, \
	  $(shell $(CC) -Werror $(f) -x c -c /dev/null -o /dev/null \
	  2>/dev/null && echo $(f)))
HARDEN	:= -fPIE -fstack-protector-strong $(OFFERED)
endif

WARN	= -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes \
	  -Wold-style-definition -Wpointer-arith -Wcast-qual -Wwrite-strings \
	  -Wundef -Wvla -Wformat=2 -Wimplicit-fallthrough \
	  -Wno-missing-field-initializers -Wno-unused-parameter -Werror
ifeq ($(SANITIZE),)
OPT	?= -O2 -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2
else
OPT	?= -O1
SANFLAGS = -fsanitize=$(SANITIZE) -fno-omit-frame-pointer \
	  -fno-sanitize-recover=all -DWEAVED_SANITIZE
endif
CFLAGS	?= -g
Q	= $(if $(V),,@)
# "make check" and "make lint" use all processors unless -j says otherwise.
JOBS	= $(if $(filter -j%,$(MAKEFLAGS)),,-j$(shell nproc))
LANGUAGE = -std=c17 -D_GNU_SOURCE -DLIBBSD_OPENBSD_VIS= \
	  -I. -I$(BASE) $(LIB_CFLAGS)
ALL_CFLAGS = $(LANGUAGE) $(OPT) $(WARN) $(HARDEN) $(SANFLAGS) $(CFLAGS) \
	  $(CPPFLAGS) -MMD -MP
PIE	= -pie
ALL_LDFLAGS = $(PIE) -Wl,-z,relro,-z,now,-z,noexecstack,--as-needed \
	  $(SANFLAGS) $(CFLAGS) $(LDFLAGS)

LIB_SRC	:= $(filter-out %/main.c weaved/bpf/%,\
	  $(sort $(shell find common weaved weavectl weave-net -name '*.c')))
# With NEEDED="%/NAME.c ...", the library has only these sources.
ifneq ($(NEEDED),)
LIB_SRC	:= $(filter $(NEEDED),$(LIB_SRC))
endif
# With CAUSES=altered, all is linked below build/altered, with every sentence of
# common/cause_table.h changed, except for clients of control protocol 1. That
# nothing depends on the sentences is proved for all tests by "make check
# CAUSES=altered", and for some by regress/etc/causes_test.sh in each run.
LIB	:= $(OUT)/lib$(if $(NEEDED),needed,weaved).a
LIB_OBJ	:= $(LIB_SRC:%.c=$(BASE)/obj/%.o)
ifeq ($(CAUSES),altered)
LIB_OBJ	:= $(LIB_OBJ:%/cause.o=%/cause.altered.o)
endif

# Each test program has one source file, NAME_test.c or NAME_test.sh; shared
# code is in regress/lib. A fuzz target NAME_fuzz.c becomes two programs: one
# for libFuzzer, and the test NAME_fuzz_test, which runs the corpus.
TESTLIB	:= $(OUT)/libtest.a
TESTS_C	:= $(patsubst %.c,$(OUT)/%,$(wildcard regress/*/*_test.c \
	  regress/*/*/*_test.c))
TESTS	:= $(TESTS_C) $(patsubst %.sh,$(OUT)/%,$(wildcard regress/*/*_test.sh))
FUZZ	:= $(patsubst %.c,$(OUT)/%,$(wildcard regress/fuzz/*_fuzz.c))
MANUALS	:= $(wildcard *.5 man/*.8)

all: $(OUT)/weaved $(OUT)/weavectl $(OUT)/weave-net

# The plugin is linked statically because it is copied from its image to hosts
# with any set of libraries.
ifeq ($(SANITIZE),)
$(OUT)/weave-net: PIE = -static-pie -Wl,--no-warnings
$(OUT)/weave-net: LIBS = $(shell $(PKG_CONFIG) --static --libs \
	  libsodium jansson libbsd-overlay libnl-3.0)
endif

$(OUT)/weaved $(OUT)/weavectl $(OUT)/weave-net: $(OUT)/%: $(BASE)/obj/%/main.o $(LIB)
	@echo "  LINK  $@"
	$Q$(CC) $(ALL_LDFLAGS) -o $@ $^ $(LIBS)

$(LIB): $(LIB_OBJ)
$(TESTLIB): $(patsubst %.c,$(BASE)/obj/%.o,$(wildcard regress/lib/*.c))
$(LIB) $(TESTLIB):
	@mkdir -p $(@D)
	@rm -f $@
	$Q$(AR) rcs $@ $^

# Two builds of a repository tell themselves apart: "0.1.0+be8d0bc".
$(BASE)/version.h: FORCE
	@mkdir -p $(@D)
	@commit=$$([ ! -e .git ] || git --no-optional-locks describe --always \
	    --dirty --exclude='*' 2>/dev/null); \
	line="#define VERSION \"$(VERSION)$${commit:++$$commit}\""; \
	echo "$$line" | cmp -s - $@ || echo "$$line" >$@

# The programs that run in the kernel. Only clang compiles for BPF, so
# CC has no effect on them.
$(BASE)/fast_program.h: weaved/bpf/fast.c weaved/shared/fast.h
	@mkdir -p $(@D)
	@echo "  BPF   $@"
	$Qheaders=$$($(CC) -print-sysroot 2>/dev/null || :)/usr/include && \
	clang -target bpf -std=gnu17 -O2 -g -Wall -Werror -I. \
	    -isystem $$headers -isystem $$headers/$$($(CC) -print-multiarch) \
	    -c -o $(@:.h=.o) $<
	$Qod -An -v -tx1 $(@:.h=.o) | sed 's/ \(..\)/0x\1,/g' >$@

$(BASE)/obj/weaved/parent/fast.o: $(BASE)/fast_program.h

$(BASE)/obj/%.o: %.c | $(BASE)/version.h
	@mkdir -p $(@D)
	@echo "  CC    $@"
	$Q$(CC) $(ALL_CFLAGS) -c -o $@ $<

$(BASE)/obj/%.altered.o: %.c | $(BASE)/version.h
	@echo "  CC    $@"
	$Q$(CC) $(ALL_CFLAGS) -DCAUSES_ALTERED -c -o $@ $<

$(OUT)/regress/%_test: $(BASE)/obj/regress/%_test.o $(TESTLIB) $(LIB)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	$Q$(CC) $(ALL_LDFLAGS) -o $@ $^ $(LIBS) -lssl -lcrypto -latf-c

$(OUT)/regress/%_test: regress/%_test.sh
	@mkdir -p $(@D)
	$Qprintf '#!%s\n' "$$($(PKG_CONFIG) --variable=interpreter atf-sh)" | \
	    cat - $< >$@ && chmod +x $@

$(OUT)/regress/bench/packets $(OUT)/regress/bench/cost: \
	  $(OUT)/regress/bench/%: $(BASE)/obj/regress/bench/%.o
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	$Q$(CC) $(ALL_LDFLAGS) -o $@ $^ $(LIBS)

$(OUT)/regress/fuzz/%_fuzz_test: $(BASE)/obj/regress/fuzz/%_fuzz.o \
	    $(BASE)/obj/regress/fuzz/corpus_main.o $(LIB)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	$Q$(CC) $(ALL_LDFLAGS) -o $@ $^ $(LIBS) -latf-c

$(OUT)/regress/fuzz/%_fuzz: $(BASE)/obj/regress/fuzz/%_fuzz.o $(LIB)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	$Q$(CC) -fsanitize=fuzzer $(ALL_LDFLAGS) -o $@ $^ $(LIBS)

$(OUT)/regress/fuzz/cipher_fuzz $(OUT)/regress/fuzz/cipher_fuzz_test: \
	  $(BASE)/obj/regress/lib/plain_aegis.o

$(addprefix $(OUT)/regress/,fuzz/miss_fuzz fuzz/miss_fuzz_test \
	  fuzz/switch_fuzz fuzz/switch_fuzz_test bench/overlay_bench): \
	  $(BASE)/obj/regress/lib/fake_mesh.o

# regress/lib/streams.c replaces these functions of the kernel.
STREAMS_WRAP = $(foreach f,send recv shutdown getsockopt close,-Wl,--wrap=$(f))
$(OUT)/regress/unit/mesh/growth_test $(OUT)/regress/unit/mesh/large_mesh_test \
$(OUT)/regress/bench/mesh_bench: LDFLAGS += $(STREAMS_WRAP)

$(OUT)/regress/bench/mesh_bench: $(BASE)/obj/regress/bench/mesh_bench.o \
	    $(BASE)/obj/regress/lib/simulator.o \
	    $(BASE)/obj/regress/lib/streams.o $(LIB)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	$Q$(CC) $(ALL_LDFLAGS) -o $@ $^ $(LIBS)

# These functions with wide vectors are static, so their ABI is irrelevant.
$(BASE)/obj/regress/lib/emulated_aegis%.o: WARN += -Wno-psabi

# Most tests take longer to compile than to run. Their shared code
# does the work.
$(BASE)/obj/regress/%_test.o: OPT = -O0
$(BASE)/obj/regress/lib/%.o: OPT = -O1
ifeq ($(SANITIZE),)
$(BASE)/obj/regress/%_fuzz.o: OPT = -O0
endif

# Benchmarks to run by hand; no other target needs them.
$(OUT)/regress/bench/%_bench: $(BASE)/obj/regress/bench/%_bench.o $(LIB)
	@mkdir -p $(@D)
	@echo "  LINK  $@"
	$Q$(CC) $(ALL_LDFLAGS) -o $@ $^ $(LIBS)

$(BASE)/obj/regress/fuzz/%_fuzz.o $(BASE)/obj/regress/fuzz/%_fuzz.tidy: \
	  WARN += -Wno-missing-prototypes

programs: all $(TESTS_C)
guest: all $(filter $(OUT)/regress/guest/%,$(TESTS_C))
fuzzers: $(FUZZ)
corpora: $(FUZZ:%=%_test)

# Which sources the corpora need: half of the library. "ld -t -t" names the
# members that it takes from an archive. One of them may be cause.altered.o.
$(BASE)/corpora.needed: $(FUZZ:$(OUT)/%=$(BASE)/obj/%.o) $(LIB)
	$Q$(LD) -r -S -z muldefs -t -t -o $@.o $^ | \
	    sed -n 's,.*libweaved\.a)\([^.]*\).*\.o$$,%/\1.c,p' >$@

# The programs of the first release, which the tests of compatibility run beside
# those of today. A shallow clone lacks their sources and skips these tests.
RELEASED := be8d0bc
$(OUT)/$(RELEASED):
	@mkdir -p $@.new
	$Qif git cat-file -e $(RELEASED)^{commit} 2>/dev/null; then \
	    git archive $(RELEASED) | tar -x -C $@.new && \
	    $(MAKE) -s -C $@.new OPT=-O0 CFLAGS= WARN=-w SANITIZE= CAUSES= \
	    BUILD=build all; fi
	@mv $@.new $@

# Corpora always run with sanitizers, even if the other tests do not.
tests: all $(TESTS) $(OUT)/$(RELEASED)
ifeq ($(SANITIZE),)
tests: $(BASE)/corpora.needed
	@$(MAKE) --no-print-directory SANITIZE=address,undefined OPT=-O0 \
	    CFLAGS=-g1 CAUSES= NEEDED="$$(cat $(BASE)/corpora.needed)" corpora
	@mkdir -p $(OUT)/regress
	@rm -rf $(OUT)/regress/fuzz # a directory if built by hand
	ln -sr $(BASE)/sanitize/regress/fuzz $(OUT)/regress/fuzz
else
tests: corpora
endif
ifeq ($(CAUSES),)
	@$(MAKE) --no-print-directory CAUSES=altered altered
endif

# What regress/etc/causes_test.sh runs.
altered: all $(filter $(OUT)/regress/ctl/%,$(TESTS_C)) \
	  $(addprefix $(OUT)/regress/,unit/ipam/ipam_allocator_test \
	  unit/parent/keyring_test net/pods/attach_test net/traffic/bench_test net/pods/expose_test \
	  net/pods/ipam_test)

# Debug information takes time to compile.
ifeq ($(SANITIZE)$(origin CFLAGS),file)
check: NO_DEBUG = CFLAGS=
endif
check:
	@etc/deps.sh $(DEPS_CHECK)
	@$(MAKE) --no-print-directory $(JOBS) $(NO_DEBUG) tests
	@regress/check.sh $(OUT)

# Compiles all for arm64 and runs the unit tests in an emulator. Debian's
# libraries for arm64 are unpacked below build/, so the host stays as it is.
check-arm64:
	@etc/deps.sh $(DEPS_ARM64)
	@regress/arm64.sh $(BUILD)/arm64 libatf-dev libssl-dev \
	    $(LIBRARY_PACKAGES)

# Runs the tests of regress/guest in an emulator, under a kernel that has ESP.
check-guest:
	@etc/deps.sh $(DEPS_GUEST)
	@$(MAKE) --no-print-directory $(JOBS) guest
	@regress/guest.sh $(OUT)

demo:
	@etc/deps.sh $(DEPS_DEMO)
	@$(MAKE) --no-print-directory all
	@regress/demo.sh $(OUT)

soak:
	@etc/deps.sh $(DEPS_CHECK)
	@$(MAKE) --no-print-directory tests
	@regress/soak.sh $(OUT) $(SOAKS)

bench:
	@etc/deps.sh $(DEPS_BENCH)
	@$(MAKE) --no-print-directory all $(OUT)/regress/bench/packets \
	    $(OUT)/regress/bench/cost \
	    $(OUT)/regress/net/kube/policy_size_test \
	    $(OUT)/regress/bench/cipher_bench $(OUT)/regress/bench/mesh_bench
	@regress/bench/bench.sh $(OUT)

fuzz:
	@etc/deps.sh $(DEPS_FUZZ)
	@$(MAKE) --no-print-directory CC=clang BUILD=$(BUILD)/fuzz \
	    SANITIZE=fuzzer-no-link,address,undefined fuzzers
	@regress/fuzz.sh $(BUILD)/fuzz/sanitize/regress/fuzz

# Runs every check, whatever fails first. The last line names those that failed.
lint:
	@etc/deps.sh $(sort $(DEPS_LINT) $(DEPS_CHECK))
	@$(MAKE) --no-print-directory $(JOBS) programs
	@failed=; \
	$(MAKE) --no-print-directory -k $(JOBS) CC=clang BUILD=$(BUILD)/clang \
	    all || failed="$$failed clang"; \
	$(MAKE) --no-print-directory -k $(JOBS) tidy || \
	    failed="$$failed clang-tidy"; \
	regress/lint.sh $(OUT) || failed="$$failed regress/lint.sh"; \
	[ -z "$$failed" ] || { echo "lint failed:$$failed"; exit 1; }; \
	echo "lint passed"

tidy: $(patsubst %.c,$(BASE)/obj/%.tidy,$(LIB_SRC) $(wildcard weav*/main.c \
	  regress/*/*.c regress/*/*/*.c))

# Depends on the object, which depends on the headers, so that only files that
# changed are checked. The log has a count of warnings in system headers, too;
# show it only after a failure.
$(BASE)/obj/%.tidy: $(BASE)/obj/%.o .clang-tidy regress/.clang-tidy
	@echo "  TIDY  $*.c"
	$Qclang-tidy --quiet $*.c -- $(LANGUAGE) $(WARN) 2>$@.log || \
	    { cat $@.log; exit 1; }
	@mv $@.log $@

# Installs the packages needed to build, as hosts that run the daemon have no
# use for the others.
deps:
	@etc/deps.sh $(DEPS)

# Installs the packages that all targets together need.
deps-dev:
	@etc/deps.sh $(sort $(DEPS_CHECK) $(DEPS_LINT) $(DEPS_FUZZ) $(DEPS_BENCH))

# Prints the packages needed to build.
print-deps:
	@echo $(DEPS)

# Packages for Debian 12 and 13, for amd64 and arm64, in build/packages.
deb:
	@etc/deps.sh $(DEPS_DEB)
	@etc/debian/build.sh $(BUILD) $(VERSION) $(LIBRARY_PACKAGES)

# The container image for both, build/weaved-image.tar.
image: deb
	@etc/deps.sh $(DEPS_IMAGE)
	@etc/image/build.sh $(BUILD)

install: all
	install -d $(DESTDIR)$(SBINDIR) $(DESTDIR)$(BINDIR) \
	    $(DESTDIR)$(UNITDIR) $(DESTDIR)$(INITDIR) $(DESTDIR)$(CONFDIR) \
	    $(DESTDIR)$(CNIBINDIR)
	install $(OUT)/weaved $(DESTDIR)$(SBINDIR)
	install $(OUT)/weavectl $(DESTDIR)$(BINDIR)
	install $(OUT)/weave-net $(DESTDIR)$(CNIBINDIR)
	ln -sf weave-net $(DESTDIR)$(CNIBINDIR)/weave-ipam
	for page in $(MANUALS); do install -D -m 644 $$page \
	    $(DESTDIR)$(MANDIR)/man$${page##*.}/$${page##*/} || exit; done
	install -D -m 644 etc/completion/weavectl.bash \
	    $(DESTDIR)$(BASHDIR)/weavectl
	install -d $(DESTDIR)$(ZSHDIR)
	sed 's,@BASHDIR@,$(BASHDIR),' etc/completion/weavectl.zsh \
	    >$(DESTDIR)$(ZSHDIR)/_weavectl
	chmod 644 $(DESTDIR)$(ZSHDIR)/_weavectl
	sed 's,/usr/local/sbin,$(SBINDIR),;s,/usr/local/bin,$(BINDIR),' \
	    etc/systemd/weaved.service >$(DESTDIR)$(UNITDIR)/weaved.service
	sed 's,/usr/local/sbin,$(SBINDIR),;s,/usr/local/bin,$(BINDIR),' \
	    etc/weaved.init >$(DESTDIR)$(INITDIR)/weaved
	chmod 644 $(DESTDIR)$(UNITDIR)/weaved.service
	chmod 755 $(DESTDIR)$(INITDIR)/weaved
	[ -e $(DESTDIR)$(CONFDIR)/weaved.conf ] || \
	    install -m 644 etc/weaved.conf $(DESTDIR)$(CONFDIR)
	[ -n "$(DESTDIR)" ] || etc/accounts.sh

# Keeps the operator's files: a changed weaved.conf, the password, the state.
uninstall:
	rm -f $(DESTDIR)$(SBINDIR)/weaved $(DESTDIR)$(BINDIR)/weavectl \
	    $(DESTDIR)$(CNIBINDIR)/weave-net $(DESTDIR)$(CNIBINDIR)/weave-ipam \
	    $(DESTDIR)$(UNITDIR)/weaved.service $(DESTDIR)$(INITDIR)/weaved \
	    $(DESTDIR)$(BASHDIR)/weavectl $(DESTDIR)$(ZSHDIR)/_weavectl
	for page in $(MANUALS); do rm -f \
	    $(DESTDIR)$(MANDIR)/man$${page##*.}/$${page##*/}; done
	cmp -s etc/weaved.conf $(DESTDIR)$(CONFDIR)/weaved.conf && \
	    rm $(DESTDIR)$(CONFDIR)/weaved.conf || :
	rmdir $(DESTDIR)$(CONFDIR) 2>/dev/null || :
	@etc/still_runs.sh $(DESTDIR)$(SBINDIR)/weaved

clean:
	rm -rf $(BUILD)

-include $(shell find $(BASE)/obj -name '*.d' 2>/dev/null)

.PHONY: FORCE print-deps all programs altered guest tests corpora fuzzers check check-arm64 check-guest demo soak fuzz lint tidy bench deps deps-dev deb image install uninstall clean
.SECONDARY:
