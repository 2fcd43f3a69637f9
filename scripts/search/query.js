/** Answers queries in the browser, for both the API reference and the site. */
import MiniSearch from 'minisearch';
import { indexOptions } from './terms.js';

/** @typedef {import('minisearch').SearchResult} Result */

const MAX_RESULTS = 16;
/** Multiplies a score for each term that matches, so that all the words beat one word that occurs many times. */
const MATCH_FACTOR = 2;
/** Multiplies a score for each better result of its family, so that the first results differ. Guides are one family. */
const REPEAT_FACTOR = 0.4;

/** @satisfies {import('minisearch').SearchOptions} */
const searchOptions = {
  boost: { identifiers: 10, phrases: 1.5, title: 3, titles: 0.5, topics: 2, text: 1 },
  boostDocument: (_id, _term, stored) => Number(stored?.['weight']),
  bm25: { k: 1.2, b: 0.2, d: 0.5 }, // a low b, since thousands of short entries make every section look long
  prefix: (term) => !term.startsWith('='),
  fuzzy: (term) => !term.startsWith('=') && 0.15,
  weights: { prefix: 0.3, fuzzy: 0.1 },
};

/** The site's search box imports this in place of MiniSearch. */
export default {
  /** @param {string} json the index */
  loadJSON(json) {
    const index = MiniSearch.loadJSON(json, indexOptions);
    return { search: (/** @type {string} */ query) => rank(index.search(query, searchOptions)) };
  },
};

/** @param {Result[]} results */
function rank(results) {
  const byScore = (/** @type {Result} */ a, /** @type {Result} */ b) => b.score - a.score;
  for (const result of results) result.score *= MATCH_FACTOR ** result.queryTerms.length;
  /** @type {Map<unknown, number>} */
  const factors = new Map();
  for (const result of results.sort(byScore)) {
    const factor = factors.get(result['family']) ?? 1;
    result.score *= factor;
    factors.set(result['family'], factor * REPEAT_FACTOR);
  }
  return results.sort(byScore).slice(0, MAX_RESULTS);
}
