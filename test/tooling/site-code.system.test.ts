import { expect, it } from 'vitest';
import { withNarrowCode } from '../../scripts/site/code.ts';

const pageOf = (code: string): string => `Text.\n\n\`\`\`ts\nimport { f } from 'f';\n${code}\n\`\`\`\n\nMore text.\n`;

it.each([
  ['leaves a short line unchanged', "f('$1'); // short", "f('$1'); // short"],
  ['wraps a long call', 'f(aaaaaaaaaaaaaaa, bbbbbbbbbbbbbbb);', 'f(\n  aaaaaaaaaaaaaaa,\n  bbbbbbbbbbbbbbb,\n);'],
  ['puts a long comment above its line', 'f(); // a comment of many words', '// a comment of many words\nf();'],
  [
    'puts an output comment below its line',
    'console.log(f()); // => many words',
    'console.log(f());\n// => many words',
  ],
])("the site's code formatter %s", async (_, code, expected) => {
  expect(await withNarrowCode(pageOf(code), 30)).toBe(pageOf(expected));
});
