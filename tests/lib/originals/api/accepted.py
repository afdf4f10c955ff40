# SPDX-License-Identifier: Apache-2.0
"""The accepted differences from kube-apiserver: each cause, with the ways in which it shows. symptoms.py has the details."""
import symptoms
from servers import JUDGE_MINOR

UNCOMPARED_FIELDS = {
    # Newer than the judge.
    "CSIDriver": [("spec", "preventPodSchedulingIfMissing")] if JUDGE_MINOR < 35 else [],
    "CSINode": [("status",)],
    "HorizontalPodAutoscaler": [("metadata", "generation")],
    # Written by controllers within a server.
    "APIService": [("status", "conditions")],
    "CustomResourceDefinition": [("status", "conditions"), ("status", "observedGeneration")],
    "FlowSchema": [("status", "conditions")],
    "ServiceCIDR": [("status", "conditions")],
    "ValidatingAdmissionPolicy": [("status", "typeChecking"), ("status", "observedGeneration")],
}

DELIBERATE = {
    "A write is judged by what it stores, not by its spelling or its ignored parts": [
        symptoms.unchanged_field_has_no_conflict, symptoms.unchanged_field_keeps_its_owners, symptoms.generation_needs_a_change,
        symptoms.immutable_field_compares_as_stored, symptoms.custom_object_is_checked_as_stored, symptoms.empty_key_is_no_key,
        symptoms.empty_list_is_not_set, symptoms.unchanged_field_stays_adopted, symptoms.last_answer_has_the_stored_form,
        symptoms.last_answer_has_the_stored_bytes, symptoms.time_of_a_phase_compares_as_stored,
        symptoms.status_gets_the_defaults_of_the_stored_type, symptoms.pruned_field_is_required],
    "An error of the stored object refuses no update": [
        symptoms.stored_error_refuses_no_update, symptoms.stored_family_refuses_no_update, symptoms.stored_custom_error_refuses_no_update],
    "A pod is evicted or deleted in one transaction": [symptoms.eviction_marks_only_pods_that_it_ends, symptoms.pod_ends_with_one_event],
    "A map that an apply empties is removed, unless the apply or a default sets it": [
        symptoms.applied_empty_value_stays, symptoms.emptied_map_stays_for_its_owner, symptoms.apply_leaves_no_husk, symptoms.husk_refuses_no_apply,
        symptoms.applied_null_leaves_no_husk, symptoms.null_without_effect_has_no_owner],
    "A Binding cannot make its pod invalid": [symptoms.binding_makes_no_invalid_pod],
    "The right to finalize a namespace is none to change its labels, annotations or owners": [symptoms.finalize_keeps_metadata],
    "A device plugin cannot block the status of a pod": [symptoms.health_of_devices_is_not_checked],
}

# To follow Kubernetes could fail a client of an earlier release.
COMPATIBLE = {
    "orphanDependents=false means Background": [symptoms.orphan_dependents_false_is_background],
    "Some invalid values that have no effect are accepted": [
        symptoms.unused_generate_name, symptoms.empty_policy_is_the_default, symptoms.zero_in_the_metadata_of_a_template],
    "Templates of claims lose a source in another namespace": [symptoms.template_has_no_foreign_source],
    "Numbers in custom objects need not fit their format": [symptoms.number_exceeds_its_format],
}

FAULTS_OF_KUBERNETES = {
    "It fails to merge some strategic patches": [symptoms.strategic_patch_without_internal_error],
    "It stores some nulls of a strategic patch as values": [symptoms.strategic_null_always_removes],
    "It cuts or drops numbers that do not fit their field": [
        symptoms.patch_does_not_cut_numbers, symptoms.scale_does_not_cut_numbers, symptoms.applied_generation_is_whole,
        symptoms.applied_string_with_a_format_is_text],
    "It cannot apply the scale of a custom kind": [symptoms.apply_to_the_scale_of_a_custom_kind],
    "It keeps a grace period on an object that an apply creates": [symptoms.new_object_has_no_grace_period],
    "It prunes an applied object that has only empty lists": [symptoms.applied_empty_list_keeps_its_parent],
    "Its field manager gives up if one value does not fit a schema": [
        symptoms.owners_outlast_an_unfit_value, symptoms.apply_outlasts_a_conversion],
    "It leaves a namespace without finalizers terminating": [symptoms.finalized_namespace_goes_at_once],
    "It believes the QoS class that a new pod states": [symptoms.class_of_a_new_pod_is_computed],
    "It overlooks claims in a resize": [symptoms.resize_keeps_claims],
    "Its conversions lose values": [
        symptoms.partial_metadata_is_complete, symptoms.second_cpu_target_is_kept, symptoms.template_generation_is_not_parsed,
        symptoms.applied_null_conflicts_in_every_version, symptoms.second_cpu_target_keeps_the_annotations],
    "It goes on with an empty object if a delete drops the last finalizer": [
        symptoms.dry_delete_answers_like_a_real_one, symptoms.delete_meets_its_precondition],
    "Some answers show fields that an ExternalName cannot have": [
        symptoms.external_name_has_no_traffic_policy, symptoms.external_name_has_no_cluster_ips],
    "It takes the node ports of an ExternalName as allocated": [symptoms.node_port_of_an_external_name_is_allocated],
    "It misses the schema of some selectable fields and rules": [
        symptoms.selectable_fields_find_their_schema, symptoms.rule_finds_its_schema, symptoms.rule_below_a_scalar_causes_no_panic],
}

# A judge of that version or a later one gets no such excuse.
CHANGED_BY_1_36 = {
    "More of a suspended Job's template can change": [symptoms.template_of_a_suspended_job, symptoms.active_job_keeps_its_template],
    "Pod-level resources can be resized": [symptoms.resources_of_a_pod_can_be_resized],
    "The status of a claim owns no metadata": [symptoms.status_of_a_claim_owns_no_metadata],
    "An extended resource can map to several requests": [symptoms.resource_maps_to_several_requests],
    "Restart rules of init containers have other checks": [
        symptoms.sidecar_has_restart_rules, symptoms.restart_rules_need_a_policy, symptoms.only_declared_init_containers_restart],
    "A resize adds only CPU and memory": [symptoms.resize_adds_only_cpu_and_memory],
    "A ResourceSlice has either devices or counters": [
        symptoms.absent_devices_have_no_owner, symptoms.absent_devices_cannot_be_removed, symptoms.counters_have_slices_of_their_own],
}

CHANGED_IN_1_37 = {
    "Pod-level resources have other defaults": [
        symptoms.resources_of_a_pod_get_later_defaults, symptoms.resources_of_a_pod_outlast_an_update, symptoms.empty_resources_of_a_pod_set_no_class],
    "Claims outlast a pod's status without them": [symptoms.claims_outlast_a_status_without_them],
    "Capacities of devices can be fractions": [symptoms.capacity_is_not_rounded],
}

GROUPS = {"deliberate": DELIBERATE, "as in earlier releases": COMPATIBLE, "fault of Kubernetes": FAULTS_OF_KUBERNETES}
if JUDGE_MINOR < 36:
    GROUPS["changed by 1.36"] = CHANGED_BY_1_36
if JUDGE_MINOR < 37:
    GROUPS["changed in 1.37"] = CHANGED_IN_1_37


def reason_for(difference):
    for group, causes in GROUPS.items():
        for cause, ways in causes.items():
            if any(shows(difference) for shows in ways):
                return f"{group}: {cause}"
    return None
