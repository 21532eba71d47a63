# For a tag such as v1.2.3: publishes what `make release` builds. The files go to a release of the repository, and the image and the
# chart to the container registry of its owner.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  # Another registry must accept the token of the workflow.
  REGISTRY: ${{ vars.CONTAINER_REGISTRY || 'ghcr.io' }}

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Compare the tag with the version
        run: grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Install the tools
        run: scripts/setup release
      # `make release` only warns if it cannot fetch the advisories.
      - name: Check for vulnerabilities
        run: target/tools/bin/cargo-deny --locked check advisories
      - name: Build
        run: IMAGE_REPOSITORY="$REGISTRY/$(echo "$GITHUB_REPOSITORY" | tr '[:upper:]' '[:lower:]')" make release
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: dist
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: dist
      - name: Publish the image for all architectures
        run: |
          echo "$GH_TOKEN" | buildah login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY"
          buildah manifest create images
          for archive in dist/*.oci.tar; do buildah manifest add images "oci-archive:$archive"; done
          buildah manifest push --all images "docker://$REGISTRY/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
      - name: Publish the chart
        run: |
          echo "$GH_TOKEN" | helm registry login --username "$GITHUB_ACTOR" --password-stdin "$REGISTRY"
          helm push dist/*.tgz "oci://$REGISTRY/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - name: Publish the programs and packages
        run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --notes "See CHANGELOG.md."
