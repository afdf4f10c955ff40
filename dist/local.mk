# dist: what is installed beside the programs, and packages.
EXTRA_DIST += .clang-format .clang-tidy LICENSE README.md package.json quickstart examples dist/deb dist/deb-runc dist/dependencies dist/deb-scripts dist/image dist/packages dist/tripod-master.service.in dist/tripod-agent.service.in
EXTRA_DIST += install.sh dist/release dist/release-tree dist/release-contents dist/openrc-service dist/logrotate dist/tripod.spec
EXTRA_DIST += dist/components.py dist/repositories dist/sbom dist/security-check dist/sign dist/client dist/ansible
EXTRA_DIST += dist/archive dist/debian-root dist/inputs.lock dist/lib dist/list-sources dist/lock
EXTRA_DIST += dist/develop CONTRIBUTING.md SECURITY.md $(wildcard $(srcdir)/[a-z]*/README.md)

host_functions = tree=`cd $(srcdir) && pwd -P`; . $(srcdir)/dist/lib/host.sh

systemdsystemunitdir = $(prefix)/lib/systemd/system
nodist_systemdsystemunit_DATA = dist/tripod-master.service dist/tripod-agent.service
# [@] keeps config.status from replacing the patterns.
$(nodist_systemdsystemunit_DATA): %: %.in Makefile
	$(AM_V_GEN)$(MKDIR_P) $(@D) && sed -e 's,[@]bindir[@],$(bindir),g' -e 's,[@]docdir[@],$(docdir),g' $< >$@.new && mv $@.new $@

selinuxdir = $(pkgdatadir)
dist_selinux_DATA = dist/tripod.cil dist/tripod-targeted.cil

doc_DATA = $(srcdir)/README.md $(srcdir)/CONTRIBUTING.md $(srcdir)/SECURITY.md $(srcdir)/LICENSE
manualdir = $(docdir)
nobase_dist_manual_DATA = $(wildcard $(srcdir)/docs/*.md $(srcdir)/docs/*.png $(srcdir)/docs/*/*.md \
	$(srcdir)/docs/*.svg $(srcdir)/docs/internals/*/*.md)
examplesdir = $(docdir)/examples
examples_DATA = $(wildcard $(srcdir)/examples/*.yaml $(srcdir)/examples/*.md)

# Made from the tables of commands and of configuration keys.
man_MANS = dist/tripod.1 dist/tripod-config.5
dist/tripod-config.5: tripod$(EXEEXT)
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(EMULATOR) ./tripod$(EXEEXT) config reference -o man >$@.new && mv $@.new $@
dist/tripod.1: tripod$(EXEEXT)
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(EMULATOR) ./tripod$(EXEEXT) help -o man >$@.new && mv $@.new $@
bashcompletiondir = $(datadir)/bash-completion/completions
zshcompletiondir = $(datadir)/zsh/site-functions
fishcompletiondir = $(datadir)/fish/vendor_completions.d
nodist_bashcompletion_DATA = dist/bash/tripod
nodist_zshcompletion_DATA = dist/zsh/_tripod
nodist_fishcompletion_DATA = dist/fish/tripod.fish
completions = $(nodist_bashcompletion_DATA) $(nodist_zshcompletion_DATA) $(nodist_fishcompletion_DATA)
$(completions): tripod$(EXEEXT)
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(EMULATOR) ./tripod$(EXEEXT) completion $(notdir $(@D)) >$@.new && mv $@.new $@

CLEANFILES += $(nodist_systemdsystemunit_DATA) $(man_MANS) $(completions)

# Directories of scripts and recorded data are copied from the source tree only: EXTRA_DIST would add what was built in them.
# The file `commit` has the time of the commit, by which packages and archives are ordered.
dist-hook:
	@$(host_functions); source_commit >$(distdir)/commit && touch -d @`source_time` $(distdir)/commit
	@tar -C $(srcdir) --exclude=golden-results --exclude=__pycache__ -c tests/e2e tests/golden tests/lib tests/bench tests/fuzz tests/linters tests/runner \
		tests/consistency tests/inputs tests/results.tsv tests/mutation tests/ui tests/unit | tar -C $(distdir) --mode=u+w -x
