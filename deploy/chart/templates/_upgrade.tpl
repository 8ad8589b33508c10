{{/*
Rejects an upgrade that would do harm, before Helm changes anything. The rules compare a StatefulSet
in the cluster with the one that replaces it, so they hold for releases of any version of the chart,
and whether a setting comes from a value, from `settings` or from `env`.

Takes a dict: root, component, and new (the StatefulSet). The rules also get old, and the settings
of both as was and is.
*/}}
{{- define "agena.checkUpgrade" }}
{{- $old := lookup "apps/v1" "StatefulSet" .root.Release.Namespace .new.metadata.name }}
{{- if $old }}
{{- $_ := set . "old" $old }}
{{- $_ := set . "was" (include "agena.settingsOf" $old | fromJson) }}
{{- $_ := set . "is" (include "agena.settingsOf" .new | fromJson) }}
{{- if eq .component "broker" }}{{ include "agena.checkBroker" . }}{{ end }}
{{- if eq .component "namesrv" }}{{ include "agena.checkEtcd" . }}{{ end }}
{{- include "agena.checkKeys" . }}
{{- include "agena.checkVolumes" . }}
{{- include "agena.checkSecrets" . }}
{{- include "agena.checkReadiness" . }}
{{- end }}
{{- end }}

{{/* Takes (list ROOT CHECK REASON). Values are often reused, so a skip names its revision. */}}
{{- define "agena.reject" }}
{{- $root := index . 0 }}
{{- $revision := printf "@%d" $root.Release.Revision }}
{{- $check := print (index . 1) $revision }}
{{- $skipped := list }}
{{- range $root.Values.skipChecks }}
{{- if hasSuffix $revision . }}{{ $skipped = append $skipped . }}{{ end }}
{{- end }}
{{- if not (has $check $skipped) }}
{{- fail (printf "%s. To upgrade anyway: --set 'skipChecks={%s}'" (index . 2) (append $skipped $check | join ",")) }}
{{- end }}
{{- end }}

{{/* Takes a StatefulSet: its variables and settings as JSON, by lower-case keys without punctuation. */}}
{{- define "agena.settingsOf" }}
{{- $container := first .spec.template.spec.containers }}
{{- $settings := dict "command" (first $container.args) }}
{{- range $container.env }}
{{- $_ := set $settings (trimPrefix "AGENA_" .name | replace "_" "" | lower) (.value | default "") }}
{{- end }}
{{- range $container.args }}
{{- if hasPrefix "--set=" . }}
{{- $parts := splitn "=" 3 . }}
{{- $_ := set $settings (replace "." "" $parts._1 | lower) $parts._2 }}
{{- end }}
{{- end }}
{{- toJson $settings }}
{{- end }}

{{/* A server does not start with an unknown key. Its image may be newer than the chart. */}}
{{- define "agena.checkKeys" }}
{{- $known := .root.Files.Get (printf "files/%s-keys.txt" .component) | splitList "\n" }}
{{- range (first .new.spec.template.spec.containers).args }}
{{- $key := (splitn "=" 3 .)._1 }}
{{- if and (hasPrefix "--set=" .) (not (has $key $known)) (not (has . (first $.old.spec.template.spec.containers).args)) }}
{{- include "agena.reject" (list $.root "key" (printf "%s would not start: it has no setting %s" $.new.metadata.name $key)) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "agena.checkBroker" }}
{{- if ne .was.command .is.command }}
{{- include "agena.reject" (list .root "mode" "mode cannot change: the stores and etcd depend on it. Install a second release") }}
{{- end }}
{{- $isNewlyEnforced := and (get .is "accesscontrol" | eq "enforce") (not (has (get .was "accesscontrol") (list "enforce" "report"))) }}
{{- if and $isNewlyEnforced (not (hasKey .root.Values.accessControl "enabled")) }}
{{- include "agena.reject" (list .root "enforce" "the release has no access control, so its clients would be rejected: first upgrade with broker.settings.accessControl=report") }}
{{- end }}
{{- if and (get .was "tlsserverneedclientauth" | eq "require") (not .is.tlsserverneedclientauth) }}
{{- include "agena.reject" (list .root "mutual" "the brokers would not start without their mutual TLS: set tls.mutual to true or false") }}
{{- end }}
{{- $fixed := list "brokerName" "storePathRootDir" }}
{{- if eq .is.command "broker" }}
{{- $fixed = concat $fixed (list "brokerClusterName" "enableControllerMode" "mappedFileSizeCommitLog") }}
{{- include "agena.checkMixedGroup" . }}
{{- end }}
{{- range $fixed }}
{{- if ne (get $.was (lower .)) (get $.is (lower .)) }}
{{- include "agena.reject" (list $.root "store" (printf "%s cannot change from %s: the stored data depends on it" . (get $.was (lower .) | default "its default"))) }}
{{- end }}
{{- end }}
{{- if and (lt (int .is.shards) (int .was.shards)) (ne (get .is "shards") "auto") }}
{{- include "agena.reject" (list .root "shards" (printf "broker.shards cannot fall below %s: each shard has messages of its own" .was.shards)) }}
{{- end }}
{{- end }}

{{/* During a rolling update, old and new pods must accept each other. */}}
{{- define "agena.checkMixedGroup" }}
{{- $remedy := "old and new pods would reject each other. Skip this check, and then delete all pods of brokers and name servers at once" }}
{{- $credentials := "innerclientauthenticationcredentials" }}
{{- range list (list .was .is) (list .is .was) }}
{{- $server := first . }}
{{- $client := last . }}
{{- if ne (get $server "tlshaenable" | eq "true") (get $client "tlshaenable" | eq "true") }}
{{- include "agena.reject" (list $.root "rolling" (print "TLS cannot be turned on or off pod by pod: " $remedy)) }}
{{- else if and (get $server "tlsserverneedclientauth" | eq "require") (not $client.tlsclientcertpath) }}
{{- include "agena.reject" (list $.root "rolling" (print "tls.mutual cannot change pod by pod: " $remedy)) }}
{{- else if and (get $server "accesscontrol" | eq "enforce") (not (pick $client $credentials (print $credentials "file"))) }}
{{- include "agena.reject" (list $.root "rolling" "accessControl.enabled cannot change in one step: new and old pods would reject each other. First upgrade with it enabled and broker.settings.accessControl=report") }}
{{- end }}
{{- end }}
{{- end }}

{{- define "agena.checkEtcd" }}
{{- $urls := concat (get .was "controlleretcdurls" | splitList ";" | uniq) (get .is "controlleretcdurls" | splitList ";" | uniq) }}
{{- $isOther := eq (len $urls) (len (uniq $urls)) }}
{{- $own := lookup "apps/v1" "StatefulSet" .root.Release.Namespace (printf "%s-etcd" (include "agena.name" .root)) }}
{{- $isDeleted := and .root.Values.etcd.urls (dig "metadata" "labels" "app.kubernetes.io/name" "" $own | eq "agena") }}
{{- if or $isOther $isDeleted (ne (get .was "controllerdlegergroup") (get .is "controllerdlegergroup")) }}
{{- include "agena.reject" (list .root "etcd" "the group would lose its state in etcd: keep one of etcd.urls, or the chart's own etcd and clusterDomain, and keep controllerDLegerGroup") }}
{{- end }}
{{- end }}

{{/* Kubernetes rejects another claim too, but only after Helm has changed the other objects. */}}
{{- define "agena.checkVolumes" }}
{{- $name := .new.metadata.name }}
{{- if ne (include "agena.claimOf" .old) (include "agena.claimOf" .new) }}
{{- fail (printf "the storage of %s cannot change. Expand its claims, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again" $name $name) }}
{{- end }}
{{- $was := dig "securityContext" "runAsUser" 0 .old.spec.template.spec | int }}
{{- $is := dig "runAsUser" 0 (.new.spec.template.spec.securityContext | default dict) | int }}
{{- if and $was $is (ne $was $is) }}
{{- include "agena.reject" (list .root "user" (printf "podSecurityContext.runAsUser cannot change: some files on the volumes are readable only for user %d" $was)) }}
{{- end }}
{{- end }}

{{/* Takes a StatefulSet: the class and the bytes of its volume. Kubernetes stores 1.5Gi as 1536Mi. */}}
{{- define "agena.claimOf" }}
{{- $claim := (first .spec.volumeClaimTemplates).spec }}
{{- $size := $claim.resources.requests.storage }}
{{- $number := regexFind "^[0-9.]+" $size }}
{{- $units := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 }}
{{- get $claim "storageClassName" }} {{ get $units (trimPrefix $number $size) | mulf $number }}
{{- end }}

{{- define "agena.checkSecrets" }}
{{- $root := .root }}
{{- $before := dict }}
{{- range .old.spec.template.spec.volumes }}
{{- if .secret }}{{ $_ := set $before .name .secret.secretName }}{{ end }}
{{- end }}
{{- range $volume := .new.spec.template.spec.volumes }}
{{- with dig "secret" "secretName" "" $volume }}
{{- $name := . }}
{{- $secret := lookup "v1" "Secret" $root.Release.Namespace $name }}
{{- $is := $secret.data | default dict }}
{{- if and (eq $volume.name "users") (not $root.Values.accessControl.existingSecret) }}
{{- $is = include "agena.users" $root.Values.accessControl | fromYaml }}
{{- else if and (eq $name (printf "%s-users" (include "agena.name" $root))) (dig "metadata" "labels" "app.kubernetes.io/name" "" $secret | eq "agena") }}
{{- include "agena.reject" (list $root "secret" (printf "Helm would delete the Secret %s, which the chart has made: copy it to another name" $name)) }}
{{- end }}
{{- range $.is }}
{{- if and (eq (dir .) (print "/run/agena/" $volume.name)) (not (hasKey $is (base .))) }}
{{- include "agena.reject" (list $root "secret" (printf "pods would not start: there is no Secret %s with the key %s" $name (base .))) }}
{{- end }}
{{- end }}
{{- with get $before $volume.name }}
{{- $was := (lookup "v1" "Secret" $root.Release.Namespace .).data }}
{{- if and $was $is (has $volume.name (list "users" "tls")) }}
{{- include (print "agena.checkSecret." $volume.name) (dict "root" $root "was" $was "is" $is) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* These two take a dict: root, and the data of both Secrets as was and is. */}}
{{- define "agena.checkSecret.users" }}
{{- range list "initAuthenticationUser" "innerClientAuthenticationCredentials" }}
{{- if not (deepEqual (get $.was . | b64dec | fromJson) (get $.is . | b64dec | fromJson)) }}
{{- include "agena.reject" (list $.root "password" (printf "accessControl has other credentials for %s, but an upgrade does not change the stored users: see \"Changing a password\" in docs/kubernetes.md" .)) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "agena.checkSecret.tls" }}
{{- $was := get .was "ca.crt" | b64dec | trim }}
{{- $is := get .is "ca.crt" | b64dec | trim }}
{{- if and (eq .root.Values.mode "elected") (not (contains $is $was)) }}
{{- include "agena.reject" (list .root "rolling" "the running pods do not trust the CA of the new tls.existingSecret: first give both Secrets the same ca.crt, with both CAs") }}
{{- end }}
{{- end }}

{{/*
Kubernetes replaces pods from the last to the first, and waits only for those that it has replaced.
So an update may repair the last pods, but must not stop a ready one behind one that is down.
*/}}
{{- define "agena.checkReadiness" }}
{{- if ne (dig "annotations" "checksum/spec" "" .old.metadata) (get .new.metadata.annotations "checksum/spec") }}
{{- $down := "" }}
{{- range until (int .old.spec.replicas) }}
{{- $name := printf "%s-%d" $.old.metadata.name . }}
{{- $pod := lookup "v1" "Pod" $.root.Release.Namespace $name }}
{{- $isReady := false }}
{{- range dig "status" "conditions" list $pod }}
{{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}{{ $isReady = true }}{{ end }}
{{- end }}
{{- if not $isReady }}
{{- $down = $name }}
{{- else if $down }}
{{- include "agena.reject" (list $.root "ready" (printf "%s is not ready, and the upgrade would stop %s too: wait for it, or repair it" $down $name)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Takes (list ROOT SERVICE PORT). Brokers would advertise a port that Kubernetes has rejected. */}}
{{- define "agena.checkNodePort" }}
{{- $root := index . 0 }}
{{- $port := int (index . 2) }}
{{- if or (lt $port 30000) (gt $port 32767) }}
{{- $isNew := lookup "v1" "Service" $root.Release.Namespace (include "agena.name" $root) }}
{{- range lookup "v1" "Service" $root.Release.Namespace (index . 1) | dig "spec" "ports" list }}
{{- if eq (int .nodePort) $port }}{{ $isNew = false }}{{ end }}
{{- end }}
{{- if $isNew }}
{{- include "agena.reject" (list $root "nodePort" (printf "the external port %d is outside the default range of node ports, 30000-32767" $port)) }}
{{- end }}
{{- end }}
{{- end }}
