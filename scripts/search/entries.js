/**
 * What both searches index: the sections of the guides, and the public names. A name is found by its description, and
 * by the headings and keywords of the sections that explain it.
 */
import { Comment, ReflectionKind } from 'typedoc';
import { optionsOf } from '../reference/members.js';
import { isExample } from '../reference/order.js';
import { namesOf, pathOf, weightOf } from './names.js';
import { findSubjects } from './subjects.js';
import { stem } from './terms.js';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */
/** @typedef {import('./sections.js').Section} Section */
/** @typedef {{ section: Section, isMain: boolean }} Mention */
/**
 * @typedef {object} Entry
 * @property {string} title
 * @property {string[]} titles where it is: its import path and class, or its guide
 * @property {string} text
 * @property {string} topics other words for what it is about
 * @property {string} phrases what a whole query may equal, separated by commas
 * @property {string} [identifiers] the same for code, such as `RaftNode.open`, which counts far more
 * @property {string} [family] shared by similar names, such as `openStore`, `Store` and `StoreOptions`
 * @property {number} weight multiplies its score
 */

/** The guides that mention every topic. */
const SURVEYS = /\/(errors|how-it-is-tested|upgrading-older)\.md$/;

/** @param {Section} section @returns {Entry} */
export function entryOfSection(section) {
  const { guide, isFirst, heading, keywords, markdown } = section;
  return {
    title: heading,
    titles: isFirst ? [] : [guide.title],
    text: markdown.replace(/^```[^]*?^```$|\]\([^)]*\)/gm, ' '),
    topics: isFirst ? `${guide.title},${keywords}` : keywords,
    phrases: topicOf(section),
    weight: (isFirst ? 1.8 : 1.3) * (SURVEYS.test(guide.path) ? 0.3 : 1),
  };
}

/**
 * @param {import('typedoc').ProjectReflection} project
 * @param {readonly Section[]} sections
 * @returns {[Declaration, Entry][]}
 */
export function entriesOfNames({ children = [] }, sections) {
  const modules = new Map(children.map((module) => [module.name, namesOf(module)]));
  /** @type {Map<Declaration, Mention[]>} */
  const mentions = new Map([...modules.values()].flat().map((name) => [name, []]));
  for (const { section, subjects } of findSubjects(sections, modules))
    for (const name of subjects)
      mentions.get(name)?.push({ section, isMain: name === subjects[0] || name.kindOf(ReflectionKind.Module) });
  return Array.from(mentions, ([name, own]) => {
    // Of two similar names, the one that the guides use more comes first.
    const uses = own.length + (mentions.get(mainNameOf(name))?.length ?? 0);
    return [name, { ...fieldsOf(name, own), weight: weightOf(name) * (1 + Math.log(1 + uses) / 2) }];
  });
}

/** `RaftNode` for its members, for `RaftNodeOptions` and for each option. @param {Declaration} name */
function mainNameOf(name) {
  const exported = pathOf(name).length > 1 && name.parent?.isDeclaration() ? name.parent : name;
  const main = exported.parent?.getChildByName([exported.name.replace(/(Options|Events)$/, '')]);
  return main?.isDeclaration() ? main : exported;
}

/** @param {Declaration} declaration @param {readonly Mention[]} mentions */
function fieldsOf(declaration, mentions) {
  const { name } = declaration;
  const titles = pathOf(declaration);
  const [module = 'quorate', owner] = titles;
  const description = describe(declaration);
  const errorCode = /\bCode `([a-z-]+)`/.exec(description)?.[1];
  const topics = (/** @type {readonly Mention[]} */ some) => some.map(({ section }) => topicOf(section)).join();
  // A variable is often named after the last word of its class, as in `ring.get`.
  const qualifiers = owner === undefined ? ['', module] : [owner, owner.replace(/.*(?=[A-Z])/, '')];
  return {
    title: name,
    titles,
    text: `${description} ${topics(mentions)}`,
    topics: topics(mentions.filter(({ section, isMain }) => isMain || section.isFirst)),
    phrases: [name, errorCode, topics(mentions.filter(({ isMain }) => isMain))].join(),
    identifiers: qualifiers.map((qualifier) => `${qualifier}.${name}`).join(),
    family: stem(name.replace(/^(open|create)(?=[A-Z])|Options$/g, '')),
  };
}

/** The docstring, or a member's first paragraph, and the options that have no page. @param {Declaration} declaration */
function describe(declaration) {
  const { signatures = [] } = declaration;
  const comment = signatures[0]?.comment ?? declaration.comment;
  const parts = pathOf(declaration).length > 1 ? comment?.getShortSummary(true) : comment?.summary;
  // A link to another name must not outrank that name.
  const prose = parts?.filter((part) => part.kind !== 'inline-tag' && !isExample(part));
  const options = signatures.flatMap(optionsOf).filter(({ parent }) => parent?.kindOf(ReflectionKind.TypeLiteral));
  return [Comment.combineDisplayParts(prose), ...options.map(({ name }) => name)].join(' ');
}

/** The phrases that name a section's topic, separated by commas. @param {Section} section */
function topicOf({ guide, isFirst, heading, keywords }) {
  return [isFirst ? guide.title : '', heading.replace(/:| and /g, ','), keywords].join();
}
