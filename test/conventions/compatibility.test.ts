import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const files = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((file) => /\.[jt]s$/.test(file))
  .map((file) => ({ file: file.replaceAll('\\', '/'), text: readFileSync(`src/${file}`, 'utf8') }));

/** Matches `version 0.2`, `versions up to 0.4` and `1.0.0`, but not `0.2 s` or `127.0.0.1`. */
const OLD_VERSION =
  /\b(?:versions?|releases?|quorate)(?: up to)? (?:0\.[1-4]|1\.[01])\b|(?<![\d.])(?:0\.[1-4]|1\.[01])\.0(?!\.?\d)/i;

const MARKER = /Stored format:|Previous release:/;

/** The comments of a file, each joined into one line. */
function commentsOf(text: string): string[] {
  const comments = text.match(/(?<=^|\s)(?:\/\*[^]*?\*\/|\/\/.*(?:\n *\/\/.*)*)/g) ?? [];
  return comments.map((comment) => comment.replace(/\n *(?:\*|\/\/) */g, ' '));
}

it('each comment that names an old version of quorate has a marker that says why its code exists', () => {
  const mentions = files
    .flatMap(({ file, text }) => commentsOf(text).map((comment) => ({ file, comment })))
    .filter(({ comment }) => OLD_VERSION.test(comment));
  expect(mentions.length).toBeGreaterThan(0);
  expect(mentions.filter(({ comment }) => !MARKER.test(comment))).toEqual([]);
});

it('no code is deprecated, or kept for old programs', () => {
  expect(files.filter(({ text }) => /Compatibility:|@deprecated/.test(text)).map(({ file }) => file)).toEqual([]);
});

it('only `core/waiting` asks whether timers may be lost', () => {
  const askers = files.filter(({ file, text }) => text.includes('mayLoseTimers') && !file.startsWith('core/waiting/'));
  expect(askers.map(({ file }) => file)).toEqual(['core/system.ts']);
});
