# SeaweedFS, for its Iceberg catalog and its table buckets.
if ! is_current "$cache/seaweedfs" setup/seaweedfs.sh; then
  command -v micromamba >/dev/null || { echo "install micromamba, which fetches SeaweedFS from conda-forge" >&2; exit 1; }
  rm -rf "$cache/seaweedfs"
  micromamba create -q -y -p "$cache/seaweedfs" -c conda-forge seaweedfs=4.18
  remember
fi
