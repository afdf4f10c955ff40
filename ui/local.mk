# ui: the web page that masters serve at /ui/, as written: there is no build step. Its files become a table in the program.
ui_files = $(html_files.ui) $(css_files.ui) $(js_files.ui) $(svg_files.ui)
EXTRA_DIST += $(ui_files)
CLEANFILES += ui/files.c

ui/files.c: $(ui_files)
	@$(MKDIR_P) ui
	$(AM_V_GEN){ printf '#include "api/server/dashboard/dashboard.h"\n'; n=0; \
		for f in $^; do n=$$((n + 1)); printf 'static const uint8_t file_%d[] = {\n' $$n; od -An -v -tx1 $$f | sed 's/ \(..\)/0x\1,/g'; printf '};\n'; done; \
		printf 'const struct dashboard_file dashboard_files[] = {\n'; n=0; \
		for f in $^; do n=$$((n + 1)); printf '{"%s", "\\"%s\\"", file_%d, sizeof(file_%d)},\n' $${f##*/} `sha256sum $$f | cut -c1-16` $$n $$n; done; \
		printf '};\nconst size_t dashboard_file_count = ARRAY_SIZE(dashboard_files);\n'; } >$@.t && mv $@.t $@
