/**
 * What the search of `npm run docs` indexes, and how it ranks. A name is found by its summary, and by the headings and
 * keywords of the guides' sections that use it. The site has its own search.
 */
import { readFileSync } from 'node:fs';
import { Comment, IndexEvent, ReflectionKind } from 'typedoc';
import { parse } from 'yaml';
import { guides, slugify, textOf } from '../guides/manual.js';
import { isClassLike } from './order.js';
import { hasGroup } from './usage.js';

/** @typedef {import('typedoc').DeclarationReflection | import('typedoc').DocumentReflection} Result */
/**
 * @typedef {object} Section
 * @property {import('../guides/manual.js').Guide} guide
 * @property {boolean} isFirst whether it is the guide's introduction
 * @property {string} topic its heading and keywords
 * @property {Set<string>} names the names that it uses, in lower case, so that `store.mutex()` is a use of `Mutex`
 */

/** The weights of the fields that `fieldsOf` returns. */
const WEIGHTS = { name: 12, qualified: 0.2, comment: 6, topics: 10 };
/** Matches a name that is called, quoted, imported, or followed by a static member. */
const USED_NAME = /\w+(?=[(<`])|(?<=[{,] )\w+(?=.* from ')|\b[A-Z]\w+(?=\.\w)/g;

/** @param {import('typedoc').Application} app */
export function load(app) {
  app.renderer.on(IndexEvent.PREPARE_INDEX, prepare);
}

/** @param {IndexEvent} event */
function prepare(event) {
  const sections = readSections();
  Object.assign(event.searchFieldWeights, WEIGHTS);
  event.searchResults = event.searchResults.filter(isSearchable);
  event.searchFields = event.searchResults.map((result) => {
    const about = sections.filter((section) => isAbout(section, result));
    // Of two similar names, the one that the guides use more comes first.
    result.relevanceBoost = boostOf(result) * (1 + Math.log(1 + about.length));
    return fieldsOf(
      result,
      about.map(({ topic }) => topic),
    );
  });
}

/**
 * The search discounts a field that is longer than the average. So the main topic is repeated in a short field, and
 * the summary keeps `topics` from being empty for a name that no guide uses.
 *
 * @param {Result} result
 * @param {readonly string[]} topics
 */
function fieldsOf(result, topics) {
  const { name, parent } = result;
  const summary = summaryOf(result);
  const main = topics.find((topic) => topic.toLowerCase().includes(name.toLowerCase())) ?? topics[0];
  return {
    name: name.replace(/(?<=[a-z])(?=[A-Z])|\//g, ' '),
    qualified: isMember(result) ? `${parent?.name}.${name}` : name,
    comment: [summary, main].join(' '),
    topics: [summary, ...topics].join(' '),
  };
}

/** @param {import('typedoc').Reflection} result */
function isMember({ parent }) {
  return parent?.kindOf(ReflectionKind.Project | ReflectionKind.Module) === false;
}

/** Leaves out re-exports, constructors, nested fields and the names that programs do not need. @param {Result} result */
function isSearchable(result) {
  const owner = isMember(result) && result.parent ? result.parent : result;
  if (isMember(owner) || result.kindOf(ReflectionKind.Reference | ReflectionKind.Constructor)) return false;
  return !result.isDeprecated() && !hasGroup(owner, 'Machine') && !hasGroup(owner, 'Inner');
}

/** `searchGroupBoosts` cannot do this, since the group `Types` has both options and interfaces such as `Queue`. @param {Result} result */
function boostOf(result) {
  if (result.isDocument()) return 0.35;
  if (isMember(result)) return result.kindOf(ReflectionKind.Method) ? 0.2 : 0.05;
  if (result.kindOf(ReflectionKind.Module)) return 0.9;
  const isMain = result.kindOf(ReflectionKind.Function) || isClassLike(result);
  return isMain && !hasGroup(result, 'Errors') ? 1 : 0.3;
}

/** @param {Result} result */
function summaryOf(result) {
  if (result.isDocument()) return String(result.frontmatter['description']);
  if (result.kindOf(ReflectionKind.Property)) return ''; // they would add half to the size of the index
  const comment = result.signatures?.[0]?.comment ?? result.comment;
  // A link to another name must not outrank that name.
  return Comment.combineDisplayParts(comment?.getShortSummary(true).filter(({ kind }) => kind !== 'inline-tag'));
}

/** @param {Section} section @param {Result} result */
function isAbout({ guide, isFirst, names }, result) {
  if (result.isDocument()) return guide.title === result.name;
  if (result.kindOf(ReflectionKind.Module)) return isFirst && guide.api[0] === result.name;
  return !isMember(result) && guide.api.includes(result.parent?.name ?? '') && names.has(result.name.toLowerCase());
}

/** @returns {Section[]} */
function readSections() {
  /** @type {Record<string, Record<string, string>>} */
  const keywords = parse(readFileSync('docs/.vitepress/keywords.yaml', 'utf8'));
  return guides.flatMap((guide) => {
    const own = keywords[guide.path.replace(/^guide\/|\.md$/g, '')] ?? {};
    const [, ...texts] = textOf(guide).split(/^#+ /m);
    return texts.map((text, index) => {
      const [heading = ''] = text.split('\n', 1);
      const isFirst = index === 0;
      const names = text.match(USED_NAME) ?? [];
      const topic = [heading, isFirst ? guide.title : '', own[isFirst ? 'top' : slugify(heading)]].join(' ');
      return { guide, isFirst, topic, names: new Set(names.map((name) => name.toLowerCase())) };
    });
  });
}
