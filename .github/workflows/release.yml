name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

concurrency: release

jobs:
  package:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    # The servers that tests start are packages of this Debian release.
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the last release is built from its commit
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check that the tag matches the version
        run: |
          expected="v$(node --print 'require("./package.json").version')"
          [ "$GITHUB_REF_NAME" = "$expected" ] && exit 0
          echo "::error::The tag is $GITHUB_REF_NAME, but package.json needs $expected."
          exit 1
      - run: bash .ci/run
      # Provenance and the README's relative links need the repository's address.
      - name: Pack
        run: |
          url="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          npm pkg set repository.type=git repository.url="git+$url.git" homepage="$url#readme" bugs.url="$url/issues"
          npm pack
      - name: Test the tarball
        run: npm run test:compat -- --package ./quorate-*.tgz
      - uses: actions/upload-artifact@v4
        with:
          name: tarball
          path: quorate-*.tgz
          if-no-files-found: error

  site:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - id: pages
        uses: actions/configure-pages@v5
      - run: npm ci
      - run: npm run site
        env:
          SITE_BASE: ${{ steps.pages.outputs.base_path }}/
      - uses: actions/upload-pages-artifact@v3
        with:
          path: docs/site

  # Runs no code from the repository or its dependencies, since it holds the credentials.
  publish:
    needs: [package, site]
    runs-on: ubuntu-latest
    permissions:
      id-token: write
    steps:
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - uses: actions/download-artifact@v4
        with:
          name: tarball
      - name: Publish
        env:
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          DIST_TAG: ${{ contains(github.ref_name, '-') && 'next' || 'latest' }}
        run: |
          registry=$(npm config get registry)
          [ -z "$NPM_TOKEN" ] || npm config set "${registry#https:}:_authToken" "$NPM_TOKEN"
          npm publish ./quorate-*.tgz --provenance --access public --tag "$DIST_TAG"

  deploy:
    needs: publish
    runs-on: ubuntu-latest
    permissions:
      id-token: write
      pages: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
