#!/usr/bin/env bash
# Replaces the pods that differ from the StatefulSet's template, in the current namespace of kubectl.
# It evicts them, so the PodDisruptionBudget keeps a second pod from stopping. It is safe to rerun.
set -euo pipefail

field() { kubectl get statefulset kvnode -o jsonpath="{$1}"; }
healthy() { kubectl exec "$1" -- /kvctl cluster wait --timeout 30s; }
row='ready={.status.conditions[?(@.type=="Ready")].status} {.metadata.name} {.metadata.namespace} {.metadata.uid}'

while sleep 2; do
	[ "$(field .status.observedGeneration)" = "$(field .metadata.generation)" ] || continue
	revision=$(field .status.updateRevision)
	outdated=$(kubectl get pods -l "app=kvnode,controller-revision-hash!=$revision" -o jsonpath="{range .items[*]}$row{'\n'}{end}" | sort)
	[ -n "$outdated" ] || break
	# A pod that is down sorts first, because the update may repair it. Others wait until all replicas are in sync.
	read -r ready name namespace uid <<<"$outdated"
	[ "$ready" != ready=True ] || healthy "$name" || continue
	echo "Evicting $name"
	kubectl create --raw "/api/v1/namespaces/$namespace/pods/$name/eviction" -f - >/dev/null <<-END || continue
		{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "$name"}, "deleteOptions": {"preconditions": {"uid": "$uid"}}}
	END
done
until healthy kvnode-0; do sleep 2; done
