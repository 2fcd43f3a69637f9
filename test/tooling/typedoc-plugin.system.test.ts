import { expect, it } from 'vitest';
import { defaultValue } from '../../scripts/reference/plugin.js';
import { afterFirstParagraph } from '../../scripts/reference/usage.js';

/** Returns how the API reference renders a default value that TypeDoc has wrapped in a code block. */
function shown(text: string): string {
  return defaultValue([{ kind: 'code', text: `\`\`\`ts\n${text}\n\`\`\`` }])
    .map((part) => part.text)
    .join('');
}

it.each([
  ['1000: ten heartbeats', '`1000`: ten heartbeats'],
  ['1 MiB: one batch', '`1 MiB`: one batch'],
  ['30,000, or more', '`30,000`, or more'],
  ['0.1', '`0.1`'],
  ['true', '`true`'],
  ['Infinity, and more', '`Infinity`, and more'],
  ["'a', as before", "`'a'`, as before"],
])('the default %j is shown as a value', (text, expected) => {
  expect(shown(text)).toBe(expected);
});

it.each(['none', 'that of the transport', '1st of all'])('the default %j is shown as text', (text) => {
  expect(shown(text)).toBe(text);
});

it('a default value that has its own markup is left unchanged', () => {
  const content = [{ kind: 'text', text: 'that of ' } as const, { kind: 'code', text: '`open`' } as const];
  expect(defaultValue(content)).toEqual(content);
});

it.each([
  [['One.'], 'One.\n\nEXAMPLE'],
  [['One.\n\nTwo.\n\nThree.'], 'One.\n\nEXAMPLE\n\nTwo.\n\nThree.'],
  [['One ', 'more.\n\nTwo.'], 'One more.\n\nEXAMPLE\n\nTwo.'],
])('`afterFirstParagraph` inserts the example after the first paragraph of the docstring %j', (texts, expected) => {
  const parts = texts.map((text) => ({ kind: 'text', text }) as const);
  expect(afterFirstParagraph(parts, 'EXAMPLE').reduce((all, { text }) => all + text, '')).toBe(expected);
});
