/**
 * Puts the search of `scripts/search` behind TypeDoc's search box. TypeDoc's own has no stems or phrases, matches any
 * part of any word, and has no option for its query.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { buildSync } from 'esbuild';
import MiniSearch from 'minisearch';
import { IndexEvent, ReflectionKind, RendererEvent } from 'typedoc';
import { entriesOfNames, entryOfSection } from '../search/entries.js';
import { readSections } from '../search/sections.js';
import { indexOptions } from '../search/terms.js';

/** A listener priority that runs after TypeDoc has written its assets. */
const AFTER_ASSETS = -1000;
/** Where TypeDoc's script loads its index. */
const LOAD_INDEX = /\w+\.Index\.load(?=\(\w+\.index\))/;
/** TypeDoc changes the scores by up to 10 times and sorts again, so they are set far apart. */
const CLIENT = `
import engine from '../search/query.js';
window.loadSearchIndex = (json) => {
  const index = engine.loadJSON(json);
  return { search: (query) => index.search(query).map(({ id }, rank) => ({ ref: id, score: 1000 ** -rank })) };
};`;

/** @param {import('typedoc').Application} app */
export function load({ renderer }) {
  renderer.on(IndexEvent.PREPARE_INDEX, (event) => (event.searchResults = []));
  renderer.on(
    RendererEvent.END,
    ({ project, outputDirectory }) => {
      if (renderer.router) writeIndex(join(outputDirectory, 'assets/search.js'), resultsOf(project, renderer.router));
      replaceEngine(join(outputDirectory, 'assets/main.js'));
    },
    AFTER_ASSETS,
  );
}

/**
 * Each entry, with the row that TypeDoc shows for it.
 *
 * @param {import('typedoc').ProjectReflection} project
 * @param {import('typedoc').Router} router
 */
function resultsOf(project, router) {
  const sections = readSections();
  const names = entriesOfNames(project, sections)
    .filter(([name]) => router.hasUrl(name))
    .map(([name, entry]) => ({
      entry,
      row: { kind: name.kind, name: name.name, parent: entry.titles.join('.'), url: router.getFullUrl(name) },
    }));
  const guides = (project.documents ?? []).flatMap((document) =>
    sections
      .filter(({ guide }) => guide.title === document.name)
      .map((section) => {
        const entry = entryOfSection(section);
        const url = router.getFullUrl(document) + (section.isFirst ? '' : `#${section.anchor}`);
        return { entry, row: { kind: ReflectionKind.Document, name: [...entry.titles, entry.title].join(' › '), url } };
      }),
  );
  return [...names, ...guides];
}

/** @param {string} file @param {ReturnType<typeof resultsOf>} results */
function writeIndex(file, results) {
  const index = new MiniSearch(indexOptions);
  index.addAll(results.map(({ entry }, id) => ({ ...entry, id })));
  const data = JSON.stringify({ rows: results.map(({ row }) => row), index: JSON.stringify(index) });
  writeFileSync(file, `window.searchData = "${deflateSync(data).toString('base64')}";`);
}

/** @param {string} file */
function replaceEngine(file) {
  const script = readFileSync(file, 'utf8');
  if (!LOAD_INDEX.test(script)) throw new Error(`${file} loads its index in a new way; update LOAD_INDEX`);
  const stdin = { contents: CLIENT, resolveDir: import.meta.dirname };
  const [client] = buildSync({ stdin, bundle: true, minify: true, write: false }).outputFiles;
  writeFileSync(file, `${client?.text}${script.replace(LOAD_INDEX, 'window.loadSearchIndex')}`);
}
