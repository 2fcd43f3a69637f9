/** Formats numbers, times and field names for display on the status page. */

/**
 * Formats a byte count, such as `1.5 MiB`.
 *
 * @param {number} bytes
 */
export function bytes(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  return `${round(bytes / 1024 ** power)} ${units[power]}`;
}

/**
 * Formats a duration, such as `3 min`.
 *
 * @param {number} ms
 */
export function duration(ms) {
  /** @type {readonly (readonly [unit: string, ms: number])[]} */
  const units = [
    ['days', 86_400_000],
    ['h', 3_600_000],
    ['min', 60_000],
    ['s', 1000],
  ];
  const [unit, length] = units.find(([, length]) => ms >= 2 * length) ?? ['ms', 1];
  return `${round(ms / length)} ${unit}`;
}

/**
 * Formats a number with thousands separators, and with up to one decimal if it is below 10.
 *
 * @param {number} value
 */
export function round(value) {
  return value.toLocaleString('en', { maximumFractionDigits: value < 10 ? 1 : 0 });
}

/**
 * Derives a label and a number format from a field name: `queuedBytes` is "queued", in bytes.
 *
 * @param {string} name
 * @returns {{ label: string, write: (value: number) => string }}
 */
export function fieldFormat(name) {
  if (name === 'pid') return { label: name, write: String };
  const [, stem = name, unit] = /^(.+?)(Bytes|Ms|Seconds)$/.exec(name) ?? [];
  const write = { Bytes: bytes, Ms: duration, Seconds: (/** @type {number} */ value) => duration(value * 1000) }[
    `${unit}`
  ];
  return { label: toWords(stem), write: write ?? (name === 'bytes' ? bytes : round) };
}

/**
 * Converts `addMember` or `add-member` to "add member".
 *
 * @param {string} name
 */
export function toWords(name) {
  return name
    .replace(/[-_]/g, ' ')
    .replace(/([a-z\d])([A-Z])/g, '$1 $2')
    .toLowerCase();
}

/** @param {string} text */
export function capitalize(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** @param {string | number} at */
export function formatTime(at) {
  return new Date(at).toLocaleTimeString('en-GB');
}

/**
 * Formats a time, with the date unless it is today.
 *
 * @param {string} at
 */
export function formatDateTime(at) {
  const date = new Date(at);
  if (date.toDateString() === new Date().toDateString()) return formatTime(at);
  return `${date.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })}, ${formatTime(at)}`;
}

/** Writes one character as it would be written in JSON, such as `\n` or `\u202e`. @param {string} character */
export function escapeCharacter(character) {
  const escapes = /** @type {Record<string, string>} */ ({ '\n': '\\n', '\r': '\\r', '\t': '\\t' });
  return (
    escapes[character] ?? character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
  );
}

/** Makes the line breaks and invisible characters of an id visible. @param {string} id */
export function escapeId(id) {
  return id.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, escapeCharacter);
}
