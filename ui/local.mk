# ui: the web page that masters serve at /ui/, as written: there is no build step. Its files become a table in the program.
ui_files = ui/index.html ui/access.js ui/app.css ui/app.js ui/api.js ui/chart.js ui/details.js ui/dom.js ui/editor.js ui/events.js ui/icon.svg \
	ui/difference.js ui/drafts.js ui/edit.js ui/focus.js ui/patch.js ui/yaml.js \
	ui/links.js ui/list.js ui/logs.js ui/object.js ui/overview.js ui/provider.js ui/screen.js ui/status.js ui/summary.js ui/terminal.js ui/timeline.js \
	ui/capacity.js ui/containers.js ui/create.js ui/documents.js ui/drain.js ui/findings.js ui/upgrade.js ui/search.js ui/traffic.js ui/volumes.js
EXTRA_DIST += $(ui_files)
CLEANFILES += ui/files.c

ui/files.c: $(ui_files)
	@$(MKDIR_P) ui
	$(AM_V_GEN){ printf '#include "api/server/dashboard/dashboard.h"\n'; n=0; \
		for f in $^; do n=$$((n + 1)); printf 'static const uint8_t file_%d[] = {\n' $$n; od -An -v -tx1 $$f | sed 's/ \(..\)/0x\1,/g'; printf '};\n'; done; \
		printf 'const struct dashboard_file dashboard_files[] = {\n'; n=0; \
		for f in $^; do n=$$((n + 1)); printf '{"%s", "\\"%s\\"", file_%d, sizeof(file_%d)},\n' $${f##*/} `sha256sum $$f | cut -c1-16` $$n $$n; done; \
		printf '};\nconst size_t dashboard_file_count = ARRAY_SIZE(dashboard_files);\n'; } >$@.t && mv $@.t $@
nodist_api_server_librest_a_SOURCES = ui/files.c
