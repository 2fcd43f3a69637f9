/** Finds the names that each section of the guides explains, by how it uses them. */
import { pathOf, weightOf } from './names.js';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */
/** @typedef {import('./sections.js').Section} Section */
/** @typedef {ReadonlyMap<string, readonly Declaration[]>} Modules each module, followed by its names */

const SUBJECTS_PER_SECTION = 4;
/** Matches a name that is called, quoted, imported, or followed by a static member. */
const USED_NAME = /\w+(?=[(<`])|(?<=[{,] )\w+(?=.* from ')|\b[A-Z]\w+(?=\.\w)/g;
const MEMBER = /(\w+)\.(\w+)[(<`]/g;

/**
 * For each section, the names that it uses most, best first. A name that many sections use counts less, since it is
 * often only the setup of an example. An introduction also explains its guide's first import path.
 *
 * @param {readonly Section[]} sections
 * @param {Modules} modules
 */
export function findSubjects(sections, modules) {
  const all = sections.map((section) => ({ section, uses: usesIn(section, modules) }));
  /** @type {Map<Declaration, number>} */
  const spread = new Map();
  for (const { name } of all.flatMap(({ uses }) => uses)) spread.set(name, (spread.get(name) ?? 0) + 1);
  return all.map(({ section, uses }) => {
    const subjects = uses
      .map(({ name, count }) => ({ name, score: (count * weightOf(name)) / Math.sqrt(spread.get(name) ?? 1) }))
      .sort((a, b) => b.score - a.score)
      .slice(0, SUBJECTS_PER_SECTION)
      .map(({ name }) => name);
    const module = section.isFirst ? modules.get(section.guide.api[0] ?? '')?.[0] : undefined;
    return { section, subjects: module === undefined ? subjects : [...subjects, module] };
  });
}

/** @param {Section} section @param {Modules} modules */
function usesIn({ guide, markdown }, modules) {
  const names = (markdown.match(USED_NAME) ?? []).map((name) => name.toLowerCase());
  const members = [...markdown.toLowerCase().matchAll(MEMBER)];
  return guide.api
    .flatMap((module) => modules.get(module)?.slice(1) ?? [])
    .map((name) => ({ name, count: countUses(name, names, members) }))
    .filter(({ count }) => count > 0);
}

/**
 * `store.mutex()` is a use of `Mutex`. It is also a use of `CoordinationStore` and of its method, since the name of
 * that interface ends with the variable's.
 *
 * @param {Declaration} declaration
 * @param {readonly string[]} names
 * @param {readonly string[][]} members matches of `MEMBER`
 */
function countUses(declaration, names, members) {
  const name = declaration.name.toLowerCase();
  const owner = pathOf(declaration)[1]?.toLowerCase();
  const used = members.flatMap(([, variable = '', member]) => ((owner ?? name).endsWith(variable) ? [member] : []));
  if (owner !== undefined) return used.filter((member) => member === name).length;
  const own = used.filter((member) => declaration.children?.some((child) => child.name.toLowerCase() === member));
  return own.length + names.filter((other) => other === name).length;
}
