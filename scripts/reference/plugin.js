/**
 * Makes the API reference easier to read than the docstrings alone: default values are shown as values, followed by
 * their explanation, and thrown errors become links with their codes.
 */
import { Converter } from 'typedoc';

/** @typedef {import('typedoc').CommentDisplayPart} Part */
/** @typedef {import('typedoc').DeclarationReflection} Declaration */

/** Matches a literal at the start of a default: a number with its unit, a string, an array or a keyword. */
const VALUE =
  /^(?:-?\d[\d_]*(?:,\d{3})*(?:\.\d+)?(?: (?:[KMG]iB|ms))?|'[^']*'|\[[^\]]*\]|true|false|null|Infinity)(?![\w-])/;

/** @param {import('typedoc').Application} app */
export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    const reflections = Object.values(project.reflections);
    const errors = new Map(reflections.flatMap((one) => (one.name.endsWith('Error') ? codeOf(one) : [])));
    for (const { comment } of reflections) {
      if (comment !== undefined) joinThrows(comment);
      for (const tag of comment?.blockTags ?? []) {
        if (tag.tag === '@defaultValue') tag.content = defaultValue(tag.content);
        if (tag.tag === '@throws') tag.content = tag.content.flatMap((part) => withCodes(part, errors));
      }
    }
  });
}

/**
 * Merges several `@throws` tags into one list, since each would otherwise get a heading.
 *
 * @param {import('typedoc').Comment} comment
 */
function joinThrows(comment) {
  const [first, ...more] = comment.getTags('@throws');
  if (first === undefined || more.length === 0) return;
  first.content = [first, ...more].flatMap(({ content }) => [{ kind: 'text', text: '\n- ' }, ...content]);
  comment.blockTags = comment.blockTags.filter((tag) => !more.includes(tag));
}

/**
 * TypeDoc renders an unformatted default as a code block, including its explanation. This keeps only the value as code.
 *
 * @param {Part[]} content
 * @returns {Part[]}
 */
export function defaultValue(content) {
  const [, text] = /^```ts\n([^]*)\n```$/.exec(content.map((part) => part.text).join('')) ?? [];
  if (text === undefined) return content;
  const [value = ''] = VALUE.exec(text) ?? [];
  /** @type {Part[]} */
  const parts = value === '' ? [] : [{ kind: 'code', text: `\`${value}\`` }];
  return [...parts, { kind: 'text', text: text.slice(value.length) }];
}

/**
 * Returns a map entry for an error class whose docstring names exactly one code.
 *
 * @param {import('typedoc').Reflection} reflection
 * @returns {[string, { target: import('typedoc').Reflection, code: string }][]}
 */
function codeOf(reflection) {
  const text = reflection.comment?.summary.map((part) => part.text).join('') ?? '';
  const codes = Array.from(text.matchAll(/\bCode (`[a-z-]+`)/g), ([, code]) => code ?? '');
  return codes.length === 1 ? [[reflection.name, { target: reflection, code: codes[0] ?? '' }]] : [];
}

/**
 * Replaces each error name with a link and the error's code.
 *
 * @param {Part} part
 * @param {ReadonlyMap<string, { target: import('typedoc').Reflection, code: string }>} errors
 * @returns {Part[]}
 */
function withCodes(part, errors) {
  if (part.kind !== 'text') return [part];
  return part.text.split(/\b(\w+Error)\b/).flatMap((text) => {
    const error = errors.get(text);
    if (error === undefined) return [{ kind: 'text', text }];
    const { target, code } = error;
    return [
      { kind: 'inline-tag', tag: '@link', text, target },
      { kind: 'text', text: ' ' },
      { kind: 'code', text: code },
    ];
  });
}
