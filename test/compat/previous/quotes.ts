/** Checks that an accepted change rests on a sentence of the release's own documentation. */
import type { Accepted, Quote } from './accepted.js';

/** A few words would be found in almost any page. */
const MIN_WORDS = 6;

/** Returns a file of the release, or `undefined` if it has none at that path. */
export type ReadReleased = (path: string) => string | undefined;

const normalize = (text: string): string => text.replace(/\s+/g, ' ').trim();

/** Splits a guide into its promises and its pitfalls, and a source file into its doc comments. */
function documentationOf(file: string, text: string): { promises: string[]; pitfalls: string[] } {
  if (/^src\/.*\.ts$/.test(file)) {
    const comments = (text.match(/\/\*\*[^]*?\*\//g) ?? []).filter((comment) => !comment.includes('@internal'));
    return { promises: comments.map((comment) => comment.replace(/^\s*\* ?/gm, '')), pitfalls: [] };
  }
  const sections = /^(README|docs\/guide\/.*)\.md$/.test(file) ? text.split(/^(?=#+ )/m) : [];
  const isPitfalls = (section: string): boolean =>
    /^#+ (Pitfalls|Known limits|Limits( of .*| and cost)?)\n/.test(section);
  return { promises: sections.filter((section) => !isPitfalls(section)), pitfalls: sections.filter(isPitfalls) };
}

function problemOf(quote: Quote | undefined, kind: 'promise' | 'pitfall', read: ReadReleased): string | undefined {
  if (quote === undefined) return `quotes no ${kind}`;
  const sentence = normalize(quote.sentence);
  if (sentence.split(' ').length < MIN_WORDS) return `quotes fewer than ${MIN_WORDS} words`;
  const passages = documentationOf(quote.file, read(quote.file) ?? '')[`${kind}s`];
  if (passages.some((passage) => normalize(passage).includes(sentence))) return undefined;
  return `quotes a sentence that is not among the ${kind}s in the release's ${quote.file}`;
}

function problemOfType(declaration: Quote | undefined, read: ReadReleased): string | undefined {
  if (declaration === undefined) return 'quotes no declaration';
  if (normalize(read(declaration.file) ?? '').includes(normalize(declaration.sentence))) return undefined;
  return `quotes a declaration that is not in the release's ${declaration.file}`;
}

/** Describes each entry that lacks its quote. Such a change is a break, and needs an option instead. */
export function findUnquoted(accepted: readonly Accepted[], read: ReadReleased): string[] {
  return accepted.flatMap((entry) => {
    let problem: string | undefined;
    if (entry.reason === 'corrected wrong result') problem = problemOf(entry.promise, 'promise', read);
    else if (entry.reason === 'removes a pitfall') problem = problemOf(entry.pitfall, 'pitfall', read);
    else if (entry.reason === 'widens a type') problem = problemOfType(entry.declaration, read);
    else if (!['warns less', 'internal or wording'].includes(entry.reason)) problem = 'has an unknown reason';
    return problem === undefined ? [] : [`"${entry.change}" ${problem}`];
  });
}
