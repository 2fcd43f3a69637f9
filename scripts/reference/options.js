/** Orders options by use: the required ones, then those that the guides and examples set most often, then the rest. */
import { Converter, ReflectionKind, TypeScript as ts } from 'typedoc';
import { readExamples } from './examples.js';
import { guides, textOf } from '../guides/manual.js';
import { membersOf } from './members.js';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */

/** A listener priority that runs after TypeDoc has created and sorted its groups. */
const AFTER_GROUPS = -1000;

/** @param {import('typedoc').Application} app */
export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_END, ({ project }) => order(project), AFTER_GROUPS);
}

/** @param {import('typedoc').ProjectReflection} project */
function order(project) {
  const inGuides = guides.flatMap((guide) => textOf(guide).match(/(?<=^```[jt]s\n)[^]*?(?=^```)/gm) ?? []);
  const keys = keysByCallee([...inGuides, ...readExamples().map(({ code }) => code)]);
  /** @type {Map<import('typedoc').Reflection, number>} */
  const uses = new Map();
  for (const signature of project.getReflectionsByKind(ReflectionKind.SomeSignature)) {
    if (!signature.isSignature()) continue;
    const used = keys.get(calleeOf(signature.parent)) ?? [];
    for (const option of signature.parameters?.flatMap(({ type }) => optionsIn(type)) ?? []) {
      const count = used.filter((key) => key === option.name).length;
      if (count > 0 && option.flags.isOptional) uses.set(option, count + (uses.get(option) ?? 0));
    }
  }
  /** @param {import('typedoc').Reflection} option */
  const rankOf = (option) => (option.flags.isOptional ? (uses.get(option) ?? 0) : Number.MAX_SAFE_INTEGER);
  for (const owner of new Set(Array.from(uses.keys(), ({ parent }) => parent))) {
    if (!owner?.isDeclaration()) continue;
    for (const { children } of [owner, ...(owner.groups ?? [])]) children?.sort((a, b) => rankOf(b) - rankOf(a));
  }
}

/**
 * Also looks inside a wrapper, such as `Omit<Options, 'name'>`.
 *
 * @param {import('typedoc').SomeType | undefined} type
 * @returns {Declaration[]}
 */
function optionsIn(type) {
  return [...membersOf(type), ...(type?.type === 'reference' ? (type.typeArguments ?? []).flatMap(optionsIn) : [])];
}

/** How a program names a function, a constructor or a method, as in `keysByCallee`. @param {Declaration} declaration */
function calleeOf(declaration) {
  const owner = declaration.parent?.name ?? '';
  if (declaration.kindOf(ReflectionKind.Constructor)) return owner;
  return declaration.flags.isStatic ? `${owner}.${declaration.name}` : declaration.name;
}

/**
 * The keys of the object literals that programs pass to each callee, with repetitions.
 *
 * @param {readonly string[]} programs
 * @returns {Map<string, string[]>} by `openApp`, `HashRing` or `RaftNode.open`; `queue.add` counts as `add`
 */
function keysByCallee(programs) {
  /** @type {Map<string, string[]>} */
  const keys = new Map();
  /** @param {ts.Node} node */
  const visit = (node) => {
    if (ts.isCallExpression(node) || ts.isNewExpression(node)) {
      const [callee = ''] = /(\b[A-Z]\w*\.)?\w+$/.exec(node.expression.getText()) ?? [];
      const properties = node.arguments?.filter(ts.isObjectLiteralExpression).flatMap((one) => [...one.properties]);
      keys.set(callee, [
        ...(keys.get(callee) ?? []),
        ...(properties ?? []).flatMap(({ name }) => name?.getText() ?? []),
      ]);
    }
    node.forEachChild(visit);
  };
  for (const program of programs) visit(ts.createSourceFile('program.ts', program, ts.ScriptTarget.Latest, true));
  return keys;
}
