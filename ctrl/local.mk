# ctrl: the controllers. Includes api/client, api/machinery, proto and base.
noinst_LIBRARIES += ctrl/libctrl.a
ctrl_libctrl_a_SOURCES = $(c_files.ctrl)
nodist_ctrl_libctrl_a_SOURCES = $(CTRL_DEFINITIONS)
CTRL_DEFINITIONS = ctrl/gateway/definitions_yaml.c ctrl/volume/definitions_yaml.c
EXTRA_DIST += ctrl/gateway/definitions.yaml ctrl/volume/definitions.yaml
CLEANFILES += $(CTRL_DEFINITIONS)

CTRL_EMBED = $(MKDIR_P) $(@D) && \
	{ printf '\043include "$(@D)/definitions_yaml.h"\nstatic const uint8_t text[] = {\n'; \
	od -An -v -tx1 $< | sed 's/ \(..\)/0x\1,/g'; \
	printf '};\nconst struct bytes %s_definitions_yaml = { text, sizeof(text) };\n' "$$(basename $(@D))"; \
	} >$@.t && mv $@.t $@
ctrl/gateway/definitions_yaml.c: ctrl/gateway/definitions.yaml
	$(AM_V_GEN)$(CTRL_EMBED)
ctrl/volume/definitions_yaml.c: ctrl/volume/definitions.yaml
	$(AM_V_GEN)$(CTRL_EMBED)

check_PROGRAMS += tests/unit/ctrl/check-ctrl
tests_unit_ctrl_check_ctrl_SOURCES = $(c_files.tests.unit.ctrl) tests/lib/sample.c $(fake_cluster)
tests_unit_ctrl_check_ctrl_LDADD = tests/lib/libtest.a ctrl/libctrl.a api/client/libclient.a $(SERVER_LIBS)
