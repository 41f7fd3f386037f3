#!/usr/bin/env bash
# Usage: steps.sh install|approval|review|comment
# The steps of action.yml, which sets their variables.
# shellcheck disable=SC2153
set -euo pipefail
shopt -s inherit_errexit

# The review loads no Wasm module from the reviewed repository, so this directory is outside it.
work=$RUNNER_TEMP/chancery-action

fail() {
  echo "::error::$1"
  exit 2
}

# pull_request FIELD prints a field of the event's pull request.
pull_request() { jq -r ".pull_request.$1" "$GITHUB_EVENT_PATH"; }

# api METHOD PATH [CURL_ARGUMENT...]
api() {
  curl -fsS --max-time 60 -X "$1" "$GITHUB_API_URL/repos/$GITHUB_REPOSITORY/$2" "${@:3}" \
    -H 'Accept: application/vnd.github+json' -H @<(echo "Authorization: Bearer $TOKEN")
}

# list PATH prints the items of all pages, oldest first.
list() {
  local page items
  for ((page = 1; ; page++)); do
    items=$(api GET "$1?per_page=100&page=$page")
    jq -c '.[]' <<<"$items"
    [ "$(jq length <<<"$items")" = 100 ] || break
  done
}

step_install() {
  rm -rf "$work" # A job can use the action twice.
  mkdir -p "$work"
  if [ -z "$ARCHIVE_URL" ]; then
    local source=$GITHUB_ACTION_PATH/../../..
    make -C "$source" build modules
    cp -R "$source/bin/chancery" "$source/bin/modules" "$work"
    return
  fi
  [ -n "$ARCHIVE_SHA256" ] || fail "archive-url needs archive-sha256; take it from the file SHA256SUMS"
  curl -fsSL --retry 3 -o "$work/archive" --url "$ARCHIVE_URL"
  [ "$(sha256sum <"$work/archive")" = "${ARCHIVE_SHA256,,}  -" ] || fail "the archive does not match archive-sha256"
  tar -xzf "$work/archive" -C "$work"
}

step_approval() {
  local members approvers login
  # The list comes from the base branch, so that a pull request cannot add its own approver. It is optional.
  members=$(git show "refs/remotes/origin/$GITHUB_BASE_REF:$APPROVERS" 2>/dev/null | tr -d ' \r') || return 0
  # Each reviewer's last decision counts.
  approvers=$(list "pulls/$(pull_request number)/reviews" |
    jq -rs --arg head "$(pull_request head.sha)" --arg author "$(pull_request user.login)" '
      map(select(.user != null and .state != "COMMENTED" and .state != "PENDING")) | INDEX(.user.login)[]
      | select(.state == "APPROVED" and .commit_id == $head and .user.login != $author) | .user.login')
  while read -r login; do
    if [ -n "$login" ] && grep -qixF -- "$login" <<<"$members"; then
      echo "Approved by $login." | tee "$work/approval"
    fi
  done <<<"$approvers"
}

step_review() {
  local args paths checks=${FAIL_ON// /}
  mapfile -t args < <(grep . <<<"$ARGS")
  mapfile -t paths < <(grep . <<<"$PATHS")
  if [ -e "$work/approval" ] && [ -n "$checks" ]; then
    checks=$(tr , '\n' <<<"$checks" | sed '/^access$/d; /^rules$/d; /^gaps$/d' | paste -sd,)
    checks=${checks:-none}
  fi
  "$work/chancery" review --base "origin/$GITHUB_BASE_REF" --fail-on "$checks" \
    --format github --markdown "$work/comment.md" "${args[@]}" -- "${paths[@]}"
}

step_comment() {
  local marker="<!-- chancery $NAME -->" comments id
  mkdir -p "$work"
  # The comment of an earlier commit must not remain.
  [ -s "$work/comment.md" ] || echo "**Incomplete: the review could not run.** Read the job's log." >"$work/comment.md"
  {
    echo "$marker"
    [ ! -e "$work/approval" ] || cat "$work/approval"
    cat "$work/comment.md"
  } | tee -a "$GITHUB_STEP_SUMMARY" | jq -Rs '{body: .}' >"$work/comment.json"
  # The token of a fork's pull request is read-only.
  [ "$(pull_request head.repo.full_name)" = "$GITHUB_REPOSITORY" ] || return 0
  comments=issues/$(pull_request number)/comments
  id=$(list "$comments" | jq -r --arg marker "$marker" \
    'select(.user.login == "github-actions[bot]" and (.body | startswith($marker))) | .id' | tail -n 1)
  local request=(POST "$comments")
  [ -z "$id" ] || request=(PATCH "issues/comments/$id")
  api "${request[@]}" -o /dev/null -H 'Content-Type: application/json' --data-binary "@$work/comment.json"
}

# With pull_request_target, the checkout is the base branch, and every review would pass.
[ "$GITHUB_EVENT_NAME" = pull_request ] || fail "the action needs the event pull_request"
"step_$1"
