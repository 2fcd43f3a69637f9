import { readFileSync } from 'node:fs';
import { defineConfig } from 'vitepress';
import { slugify } from '../../scripts/guides/manual.js';
import { searchEngine, searchOptions } from '../../scripts/site/search.ts';
import { readApiIndex } from './api-index.ts';
import { linkToApi } from './api-links.ts';
import { sidebars } from './sidebars.ts';

/** The path under which the site is served, with a slash at both ends. */
const base = process.env['SITE_BASE'] ?? '/';
const index = readApiIndex();
const fromFolder = readFileSync('docs/.vitepress/from-folder.js', 'utf8');

export default defineConfig({
  title: 'quorate',
  description: 'Distributed-systems primitives for TypeScript',
  lang: 'en',
  base,
  srcDir: '.vitepress/pages',
  outDir: 'site',
  metaChunk: true,
  head: [['link', { rel: 'icon', href: `${base}logo.svg` }]],
  transformHead: ({ page }) => [
    ['script', { 'data-root': `.${'/..'.repeat(page.split('/').length - 1)}` }, fromFolder],
  ],
  markdown: {
    anchor: { slugify },
    attrs: { disable: true },
    config: (markdown) => linkToApi(markdown, index, base),
  },
  vite: {
    plugins: [searchEngine],
    build: { chunkSizeWarningLimit: 8000 }, // the index of the search, which is loaded when it is used
  },
  themeConfig: {
    logo: '/logo.svg',
    nav: [
      { text: 'Guides', link: '/guide/getting-started', activeMatch: '^/guide/' },
      { text: 'API', link: '/api/', activeMatch: '^/api/' },
      { text: 'Playground', link: '/playground/index.html', target: '_self', noIcon: true },
      { text: 'Performance', link: '/performance' },
    ],
    sidebar: sidebars(index),
    outline: [2, 3],
    search: { provider: 'local', options: searchOptions(base) },
    footer: { message: 'MIT licence' },
  },
});
