/** Turns indexed text and queries into the terms that are compared. */

const STOP_WORD = /^(a|an|and|by|do|for|how|i|in|is|of|on|the|to|what|with|)$/i;

/** The options of MiniSearch, for building the index and for loading it. @satisfies {import('minisearch').Options} */
export const indexOptions = {
  fields: ['identifiers', 'phrases', 'title', 'titles', 'topics', 'text'],
  storeFields: ['title', 'titles', 'family', 'weight'],
  tokenize,
};

/**
 * Besides words, two kinds of terms reward a closer match. Joined neighbours match a phrase, or "websocket" in
 * `openWebSocketTransport`. A term that starts with `=` is a whole query, name or keyword.
 *
 * @param {string} text
 * @param {string} [field] `undefined` for a query
 */
function tokenize(text, field) {
  if (field === 'identifiers' || field === 'phrases')
    return text
      .split(',')
      .filter((phrase) => /\w/.test(phrase))
      .map(whole);
  const words = text.split(/[^a-zA-Z\d]+|(?<=[a-z\d])(?=[A-Z][a-z])/).filter((word) => !STOP_WORD.test(word));
  const pairs = field === 'text' ? [] : words.slice(1).map((word, at) => words[at] + word);
  const terms = [...words, ...pairs].map(stem);
  return field === undefined ? [...terms, whole(text)] : terms;
}

/** @param {string} phrase */
function whole(phrase) {
  return `=${stem(phrase.replace(/[^a-z\d]/gi, ''))}`;
}

/** Removes common endings, so that "debouncing" finds "debounce". @param {string} word */
export function stem(word) {
  return word
    .toLowerCase()
    .replace(/(?<=\w{3})ie[sd]$/, 'y')
    .replace(/(?<=\w{4})(ings?|ers?|e[sd]?)$|(?<=\w{2}[^s])s$/, '');
}
