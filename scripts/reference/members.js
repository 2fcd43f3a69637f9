/** Finds the related declarations shown on a class's page: its options, events and factory functions. */
import { ReflectionKind } from 'typedoc';
import { resultOf } from './order.js';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */
/** @typedef {import('typedoc').SomeType} Type */

/** @param {import('typedoc').SignatureReflection} signature */
export function optionsOf({ parameters = [] }) {
  const options = membersOf(parameters.find(({ name }) => name === 'options')?.type);
  return options.filter((member) => !member.isDeprecated());
}

/** @param {Declaration} owner @returns {Declaration[]} */
export function eventsOf({ extendedTypes = [] }) {
  const bases = extendedTypes.filter((type) => type.type === 'reference');
  const events = bases.flatMap(({ name, typeArguments = [] }) =>
    typeArguments.filter((type) => name.endsWith('Emitter') || /Events\b/.test(type.toString())).flatMap(membersOf),
  );
  if (events.length > 0) return [...new Set(events)];
  return bases.flatMap(({ reflection }) => (reflection?.isDeclaration() ? eventsOf(reflection) : []));
}

/** The functions, and the methods of other classes, that return an instance. @param {Declaration} owner */
export function factoriesOf(owner) {
  return owner.project
    .getReflectionsByKind(ReflectionKind.Function | ReflectionKind.Method)
    .filter((member) => member.isDeclaration())
    .filter(
      (member) =>
        resultOf(member) === owner && member.parent !== owner && !member.flags.isInherited && !member.isDeprecated(),
    );
}

/** @param {Type | undefined} type @returns {Declaration[]} none for a union or a computed type, which keep only their link */
export function membersOf(type) {
  if (type?.type === 'intersection') return type.types.flatMap(membersOf);
  if (type?.type === 'reflection') return type.declaration.children ?? [];
  if (type?.type !== 'reference' || !type.reflection?.isDeclaration()) return [];
  return type.reflection.children ?? membersOf(type.reflection.type);
}
