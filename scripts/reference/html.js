/**
 * Completes the pages of `npm run docs`: each links to its guides, a class lists its events, and the names of state
 * machines are tagged for `visibilityFilters`. The site's theme lays out its own pages.
 */
import { Comment, Converter, ReflectionKind } from 'typedoc';
import { guidesOf } from '../guides/manual.js';
import { eventsOf } from './members.js';
import { isExample } from './order.js';
import { hasGroup } from './usage.js';

/** @typedef {import('typedoc').DeclarationReflection} Declaration */
/** @typedef {import('typedoc').CommentDisplayPart} Part */

const HIDDEN = '\n\nTo see the state machine and its messages, select **Machine** under **Settings**.';
/** A listener priority that runs after TypeDoc has resolved types and links. */
const AFTER_LINKS = -1000;

/** @param {import('typedoc').Application} app */
export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => prepareGuides(project));
  app.converter.on(Converter.EVENT_RESOLVE_END, ({ project }) => complete(project), AFTER_LINKS);
}

/** @param {import('typedoc').ProjectReflection} project */
function prepareGuides(project) {
  for (const document of project.documents ?? []) {
    document.frontmatter['group'] = 'Guides';
    // TypeDoc leaves code out of a heading's anchor, which would break the links between guides.
    let line = '';
    document.content = document.content.map((part) => {
      const isInHeading = part.kind === 'code' && /^#+ /.test(line);
      line = (line + part.text).split('\n').at(-1) ?? '';
      return isInHeading ? text(part.text.replaceAll('`', '')) : part;
    });
  }
}

/** @param {import('typedoc').ProjectReflection} project */
function complete(project) {
  for (const module of project.children ?? []) {
    module.comment?.summary.push(...guideLinks(module, module.name));
    if (module.groups?.some(({ title }) => title === 'Machine')) module.comment?.summary.push(text(HIDDEN));
    for (const declaration of module.children ?? []) {
      const target = declaration.isReference() ? declaration.getTargetReflectionDeep() : declaration;
      const comment = declaration.signatures?.[0]?.comment ?? declaration.comment;
      if (comment) insert(comment, [...guideLinks(declaration, module.name), ...eventList(declaration)]);
      if (hasGroup(target, 'Machine') || (target !== declaration && hasGroup(target, 'Inner')))
        (declaration.comment ??= new Comment()).modifierTags.add('@machine');
    }
  }
}

/** Inserts after the example, or else at the end. @param {Comment} comment @param {Part[]} parts */
function insert({ summary }, parts) {
  summary.splice(summary.findIndex(isExample) + 1 || summary.length, 0, ...parts);
}

/** @param {Declaration} declaration @param {string} module @returns {Part[]} */
function guideLinks(declaration, module) {
  const related = guidesOf(module, declaration.kindOf(ReflectionKind.Module) ? undefined : declaration.name);
  const documents = related.flatMap(
    ({ title }) => declaration.project.documents?.find(({ name }) => name === title) ?? [],
  );
  return documents.flatMap((document, index) => [text(index === 0 ? '\n\n**Guides:** ' : ' · '), link(document)]);
}

/** @param {Declaration} owner @returns {Part[]} */
function eventList(owner) {
  const items = eventsOf(owner).flatMap((event) => [
    text('\n- '),
    link(event),
    text(` \`(${event.type?.toString().replace(/^(readonly )?\[|\]$/g, '') ?? ''})\`: `),
    ...(event.comment?.getShortSummary(true) ?? []),
  ]);
  if (items.length === 0) return [];
  const heading = text('\n\n## Events\n\nListen with `on(event, listener)`, and stop with `off`.\n');
  return [heading, ...items, text('\n\n---\n\n')];
}

/** @param {string} markdown @returns {Part} */
function text(markdown) {
  return { kind: 'text', text: markdown };
}

/** @param {import('typedoc').Reflection} target @returns {Part} */
function link(target) {
  return { kind: 'inline-tag', tag: '@link', text: target.name, target };
}
