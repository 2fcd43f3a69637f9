/** The first section of the overview: the problems of all jobs, streams and sagas, with the buttons that repair them. */
import { buttonFactory, renderAge } from './counts.js';
import { element } from './dom.js';
import { renderJobProblems } from './jobs.js';
import { renderStreamProblems } from './streams.js';
import { renderSagaProblems } from './transactions.js';
import { knownKindOf } from './values.js';

/** How many problems are shown until the user expands the list. */
const VISIBLE_PROBLEMS = 8;

const renderers = { jobs: renderJobProblems, streams: renderStreamProblems, transactions: renderSagaProblems };

/** Renders the problems of one part. @param {string} name @param {any} part */
export function problemsOf(name, part) {
  const kind = knownKindOf(part);
  return kind
    ? renderers[kind](part.status, { route: { part: name }, button: buttonFactory(name, part.commands) })
    : [];
}

/** @param {Record<string, any>} parts */
export function renderProblems(parts) {
  // Take turns, so that the many problems of one part do not hide those of the others.
  const ranked = Object.entries(parts).flatMap(([name, part]) =>
    problemsOf(name, part).map((node, rank) => ({ name, node, rank })),
  );
  const visible = new Set([...ranked].sort((a, b) => a.rank - b.rank).slice(0, VISIBLE_PROBLEMS));
  const ages = Object.entries(parts)
    .filter(([name]) => ranked.some((problem) => problem.name === name))
    .map(([, { status }]) => (status.store ?? status).ageMs);
  const rest = ranked.filter((problem) => !visible.has(problem)).map(({ node }) => node);
  return (
    ranked.length > 0 &&
    element(
      'section',
      { class: 'counts problems', 'aria-label': 'Problems' },
      ranked.filter((problem) => visible.has(problem)).map(({ node }) => node),
      rest.length > 0 && element('details', {}, element('summary', {}, `${rest.length} more`), rest),
      renderAge(Math.max(...ages)),
    )
  );
}
