/**
 * Shows how to use each exported name: its example or its import line follows the first paragraph of its docstring.
 * Also sorts the names of a module into groups, so that errors, inner names and deprecated names stand apart.
 */
import { CommentTag, Converter, ReflectionKind } from 'typedoc';
import { readExamples } from './examples.js';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */
/** @typedef {import('typedoc').CommentDisplayPart} Part */

const TYPES = ReflectionKind.Interface | ReflectionKind.TypeAlias;

/** @param {import('typedoc').Application} app */
export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    const examples = examplesIn(project);
    for (const module of project.children ?? []) {
      for (const declaration of module.children?.filter((child) => !child.isReference()) ?? []) {
        const comment = declaration.signatures?.[0]?.comment ?? declaration.comment;
        if (comment === undefined) continue;
        const group = groupOf(declaration);
        if (group !== undefined) {
          comment.removeTags('@group');
          comment.blockTags.push(new CommentTag('@group', [{ kind: 'text', text: group }]));
        }
        comment.summary = afterFirstParagraph(
          comment.summary,
          usageOf(declaration, module.name, examples.get(declaration)),
        );
      }
    }
  });
}

/**
 * @param {import('typedoc').ProjectReflection} project
 * @returns {Map<unknown, string>} the example text for each declaration
 */
function examplesIn(project) {
  const pairs = readExamples().flatMap(({ module, names, text }) => {
    const children = project.children?.find(({ name }) => `quorate/${name}` === module)?.children ?? [];
    return children
      .filter(({ name }) => names.includes(name))
      .map(
        (declaration) =>
          /** @type {const} */ ([
            declaration.isReference() ? declaration.getTargetReflectionDeep() : declaration,
            text,
          ]),
      );
  });
  return new Map(pairs);
}

/**
 * @param {Declaration} declaration
 * @returns {string | undefined} `undefined` to keep the group from the docstring or the kind
 */
function groupOf(declaration) {
  if (declaration.isDeprecated()) return 'Deprecated';
  if ([declaration, ...(declaration.signatures ?? [])].some(({ comment }) => comment?.getTag('@group')))
    return undefined;
  if (declaration.kindOf(TYPES)) return 'Types';
  if (declaration.kindOf(ReflectionKind.Class) && declaration.name.endsWith('Error')) return 'Errors';
  return undefined;
}

/** @param {import('typedoc').Reflection} reflection @param {string} title */
export function hasGroup(reflection, title) {
  const signatures = reflection.isDeclaration() ? (reflection.signatures ?? []) : [];
  return [reflection, ...signatures].some(
    ({ comment }) => comment?.getTag('@group')?.content[0]?.text.trim() === title,
  );
}

/** @param {Declaration} declaration @param {string} module @param {string} [example] */
function usageOf(declaration, module, example = '') {
  if (new RegExp(`^import [^;]*\\b${declaration.name}\\b[^;]* from `, 'm').test(example)) return example;
  const line = `import ${declaration.kindOf(TYPES) ? 'type ' : ''}{ ${declaration.name} } from 'quorate/${module}';`;
  return `\`\`\`ts\n${line}\n\`\`\`\n\n${example}`;
}

/**
 * @param {readonly Part[]} parts
 * @param {string} markdown
 * @returns {Part[]}
 */
export function afterFirstParagraph(parts, markdown) {
  /** @type {Part[]} */
  const inserted = [
    { kind: 'text', text: '\n\n' },
    { kind: 'code', text: markdown },
  ];
  const at = parts.findIndex(({ kind, text }) => kind === 'text' && text.includes('\n\n'));
  if (at === -1) return [...parts, ...inserted];
  const { text } = /** @type {Part} */ (parts[at]);
  const end = text.indexOf('\n\n');
  return [
    ...parts.slice(0, at),
    { kind: 'text', text: text.slice(0, end) },
    ...inserted,
    { kind: 'text', text: text.slice(end) },
    ...parts.slice(at + 1),
  ];
}
