# SPDX-License-Identifier: Apache-2.0
# The dashboard's editor in a browser, while kubectl changes the same objects.
#
#   dashboard_editing.py URL
import json
import pathlib
import sys

from selenium.webdriver.common.keys import Keys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
from dashboard_page import (call, check_soon, click, find, kubectl, log_in, open_page, reload, show,  # noqa: E402
                            submit_edit, texts)
from script import check, check_equal, exit_status  # noqa: E402

WEB = "apps/v1/deployments/default/web"
AWKWARD = ["", " a", "a ", "no", "010", "1e3", "~", "a: b", "a #b", "- a", "<b>&", "é\u2028\x85😀", "a\r\nb", "\ta",
           "a\n", "a\n\n", "a\n b\n\nc", "é\n\xa0\n", "---\n...\n", "'\"\\", "2001-01-01", "\x00\x7f", "x" * 2000,
           "1_0.5", "1.10", "\x1b\x9b"]


def stored(name):
    return json.loads(kubectl("get", name, "-o", "json"))


def text():
    return find(".yaml").get_property("value")


def storage():
    return browser.execute_script("return JSON.stringify([{ ...sessionStorage }, { ...localStorage }])")


def open_editor(name, address, wanted):
    show(f"#/object/{address}/yaml")
    check_soon(f"{name}.opens", lambda: wanted in text())


def type_first(words):
    find(".yaml").send_keys(Keys.CONTROL + Keys.HOME + Keys.NULL + words)


def confirm(name, button="Apply"):
    check_soon(f"{name}.is_reviewed", lambda: click(".review button", button))
    check_soon(f"{name}.is_applied", lambda: find("p", "Applied."))


def beside_others():
    kubectl("create", "deployment", "web", "--image=busybox", "--replicas=0")
    kubectl("set", "env", "deployment/web", "A=1", "B=2")
    open_editor("others", WEB, "name: B")
    kubectl("scale", "deployment/web", "--replicas=1")
    kubectl("set", "env", "deployment/web", "C=3")
    kubectl("wait", "--for=jsonpath={.status.replicas}", "deployment/web")
    submit_edit("image: busybox", "image: <b>other")
    check_soon("review.opens", lambda: find(".review"))
    check_equal("review.shows_only_the_own_change", [" ".join(t.split()) for t in texts(".added, .removed")],
                ["- image: busybox", '+ image: "<b>other"'])
    check("review.writes_nothing", "other" not in kubectl("get", "deployment/web", "-o", "yaml"))
    kubectl("label", "deployment/web", "late=yes")
    confirm("others")
    web = stored("deployment/web")
    container = web["spec"]["template"]["spec"]["containers"][0]
    check_equal("others.keep_their_changes",
                (container["image"], len(container["env"]), web["spec"]["replicas"], web["metadata"]["labels"]["late"]),
                ("<b>other", 3, 1, "yes"))
    submit_edit('        - name: A\n          value: "1"\n', "")
    confirm("item")
    submit_edit('    late: "yes"\n', "")
    confirm("field")
    web = stored("deployment/web")
    names = [variable["name"] for variable in web["spec"]["template"]["spec"]["containers"][0]["env"]]
    check_equal("removal.works", (names, web["metadata"]["labels"]), (["B", "C"], {"app": "web"}))

    submit_edit("  replicas: 1", "  replicas: -1")
    check_soon("dry_run.refuses_early", lambda: find(".bad-text", "greater than or equal to 0") and not find("dialog"))
    submit_edit("  replicas: -1", "  replica: 2")
    check_soon("dry_run.names_an_unknown_field",
               lambda: texts("p.bad-text") == ['strict decoding error: unknown field "spec.replica"'], 10)
    submit_edit("  replica: 2", "  replicas: 2")
    check_soon("conflict.is_not_there_yet", lambda: find(".review .primary"))
    kubectl("scale", "deployment/web", "--replicas=3")
    click(".review .primary")
    check_soon("conflict.during_the_review_is_told", lambda: find(".review li", "spec.replicas\nnow: 3\nyours: 2"))
    check_equal("conflict.begins_at_cancel", texts(":focus"), ["Cancel"])
    click(".review button", "Cancel")
    check_soon("conflict.can_be_left", lambda: find("p", "Not applied") and "replicas: 2" in text())
    check_equal("conflict.has_overwritten_nothing", stored("deployment/web")["spec"]["replicas"], 3)
    click(".bar .primary")
    confirm("conflict", "Overwrite")
    check_equal("conflict.can_be_overwritten", stored("deployment/web")["spec"]["replicas"], 2)


def successor():
    kubectl("create", "configmap", "motto", "--from-literal=a=old")
    open_editor("successor", "/v1/configmaps/default/motto", "a: old")
    submit_edit("a: old", "a: new")
    check_soon("successor.review_is_open", lambda: find(".review"))
    kubectl("delete", "configmap", "motto")
    kubectl("create", "configmap", "motto", "--from-literal=a=old")
    click(".review .primary")
    check_soon("successor.is_told", lambda: find(".bad-text", "another one has its name") and "a: new" in text())
    check_equal("successor.is_not_patched", stored("configmap/motto")["data"], {"a": "old"})
    click(".bar button", "Discard draft")
    check_soon("draft.can_be_discarded", lambda: "a: old" in text() and "a: new" not in storage())


def values():
    kubectl("apply", "-f", "-", text="""---
        {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: kites.example.test},
        spec: {group: example.test, scope: Namespaced, names: {plural: kites, kind: Kite}, versions: [{name: v1,
        served: true, storage: true,
        schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}""")
    kubectl("wait", "--for=jsonpath={.status.acceptedNames.kind}=Kite", "crd/kites.example.test")
    kubectl("wait", "--for=condition=Established", "crd/kites.example.test")
    # In one list, so that the patch carries all of them.
    items = ["first", 2 ** 63 - 1, 0.1, None, [[1], []], *AWKWARD, dict.fromkeys([*AWKWARD, "__proto__", "<<"], 1)]
    kite = {"apiVersion": "example.test/v1", "kind": "Kite", "metadata": {"name": "red"}, "spec": {"items": items}}
    kubectl("create", "--raw", "/apis/example.test/v1/namespaces/default/kites", "-f", "-", text=json.dumps(kite))
    open_editor("values", "example.test/v1/kites/default/red", "- first")
    submit_edit("- first", "- 9007199254740993")
    confirm("values")
    check_equal("values.survive", stored("kite/red")["spec"]["items"], [2 ** 53 + 1, *items[1:]])
    for path in ("/apis/rbac.authorization.k8s.io/v1/clusterroles", "/apis/apps/v1/deployments", "/api/v1/configmaps"):
        read = call("api", """m.request(x, { headers: { Accept: "application/yaml" } }).then(async (answer) => {
            const { parseYaml, toJson } = await import("/ui/yaml.js");
            return toJson(parseYaml(await answer.text()).get("items"));
        })""", path)
        check_equal(f"yaml.equals_json.{path.split('/')[-1]}", json.loads(read),
                    json.loads(kubectl("get", "--raw", path))["items"])


def open_last_line():
    show("#/create//v1/configmaps")
    check_soon("open_last_line.opens", lambda: "kind: ConfigMap" in text())
    submit_edit("name: \n", "name: script\ndata:\n  run: |\n    true")
    check_soon("open_last_line.is_created", lambda: find("h1", "ConfigMap script"))
    check_equal("open_last_line.is_ended_as_by_kubectl", stored("configmap/script")["data"], {"run": "true\n"})


def drafts():
    kubectl("create", "secret", "generic", "key", "--from-literal=a=b")
    open_editor("draft", WEB, "kind: Deployment")
    type_first("# mine\n")
    click(".tabs a", "Events")
    check_soon("draft.is_left", lambda: not find(".yaml") and click(".tabs a", "YAML"))
    check_soon("draft.survives_another_tab", lambda: "# mine" in text() and find("p", "your draft"))
    reload()
    check_soon("draft.survives_a_reload", lambda: "# mine" in text())

    open_editor("secret", "/v1/secrets/default/key", "kind: Secret")
    type_first("# sesame\n")
    show("#/create//v1/configmaps")
    check_soon("create.opens", lambda: "kind: ConfigMap" in text())
    type_first("# new\n")
    check("create.keeps_a_draft", "# new" in storage())
    type_first("---\n")
    type_first("stringData: {a: sesame}\n")
    check("create.stores_no_document_without_a_kind", "sesame" not in storage(), storage())
    show("#/create//v1/secrets")
    check_soon("create.secret_opens", lambda: "kind: Secret" in text())
    type_first("# sesame\n")
    open_editor("secret.draft", "/v1/secrets/default/key", "# sesame")
    check("secret.is_not_stored", "sesame" not in storage() and "Yg==" not in storage(), storage())
    check("secret.holds_up_a_reload",
          browser.execute_script("return !dispatchEvent(new Event('beforeunload', { cancelable: true }))"))
    click(".menu button[title='Log out']")
    check_soon("logout.drops_drafts", lambda: find(".login") and "# mine" not in storage())


def without_the_right_to_patch():
    kubectl("create", "serviceaccount", "updater")
    kubectl("create", "role", "updater", "--verb=get,list,watch,update", "--resource=deployments")
    kubectl("create", "rolebinding", "updater", "--role=updater", "--serviceaccount=default:updater")
    kubectl("create", "deployment", "plain", "--image=busybox", "--replicas=0")
    log_in(kubectl("create", "token", "updater"))
    open_editor("update", "apps/v1/deployments/default/plain", "image: busybox")
    submit_edit("replicas: 0", "replicas: 2")
    check_soon("update.review_opens", lambda: find(".review .primary"))
    kubectl("scale", "deployment/plain", "--replicas=1")
    click(".review .primary")
    check_soon("update.conflict_is_told", lambda: find(".review li", "spec.replicas\nnow: 1\nyours: 2"))
    kubectl("label", "deployment/plain", "late=yes")
    confirm("update", "Overwrite")
    plain = stored("deployment/plain")
    check_equal("update.keeps_both_changes", (plain["spec"]["replicas"], plain["metadata"]["labels"].get("late")), (2, "yes"))


with open_page(sys.argv[1]) as (browser, _):
    check_soon("login.is_asked_for", lambda: find(".login textarea"))
    log_in(kubectl("create", "token", "default"))
    for part in (beside_others, successor, values, open_last_line, drafts, without_the_right_to_patch):
        part()
sys.exit(exit_status())
