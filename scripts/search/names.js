/** Which names the searches have, and how much each kind of name counts. */
import { ReflectionKind } from 'typedoc';
import { isClassLike } from '../reference/order.js';
import { hasGroup } from '../reference/usage.js';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */

/** A module, its exports and their members. @param {Declaration} module */
export function namesOf(module) {
  const exported = searchableChildren(module);
  return [module, ...exported, ...exported.flatMap(searchableChildren)];
}

/** Leaves out re-exports, constructors and the names that programs do not need. @param {Declaration} owner */
function searchableChildren({ children = [] }) {
  return children.filter(
    (child) =>
      !child.kindOf(ReflectionKind.Reference | ReflectionKind.Constructor) &&
      !child.isDeprecated() &&
      !hasGroup(child, 'Machine') &&
      !hasGroup(child, 'Inner'),
  );
}

/**
 * A name's module, followed for a member by its class or interface.
 *
 * @param {import('typedoc').Reflection} name
 * @returns {string[]}
 */
export function pathOf({ parent }) {
  return parent === undefined || parent.isProject() ? [] : [...pathOf(parent), parent.name];
}

/** Groups cannot decide this, since `Types` has both options and interfaces such as `Queue`. @param {Declaration} name */
export function weightOf(name) {
  if (name.kindOf(ReflectionKind.Module)) return 1;
  if (name.kindOf(ReflectionKind.Method)) return 0.55;
  if (pathOf(name).length > 1) return 0.3;
  const isMain = name.kindOf(ReflectionKind.Function) || isClassLike(name);
  return isMain && !hasGroup(name, 'Errors') ? 1 : 0.6;
}
