/**
 * Builds the first page of the API reference: an introduction, then the modules, grouped as the guides are. Each
 * module's page gets its stability label.
 */
import { Comment, CommentTag, Converter } from 'typedoc';
import { sections } from '../guides/manual.js';
import { describeStability } from '../guides/stability.js';

/** A listener priority that runs after TypeDoc has read the `readme` option. */
const AFTER_README = -1;

/** @param {import('typedoc').Application} app */
export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => arrange(project), AFTER_README);
}

/** @param {import('typedoc').ProjectReflection} project */
function arrange(project) {
  // As a readme, the introduction would push the modules to a second page.
  project.comment = new Comment(project.readme);
  delete project.readme;
  for (const { name, comment } of project.children ?? []) {
    const stability = describeStability(name === 'quorate' ? name : `quorate/${name}`);
    comment?.summary.push({ kind: 'text', text: `\n\n${stability}` });
    const section = sections.find((one) => one.guides.some(({ api }) => api.includes(name))) ?? sections[0];
    comment?.blockTags.push(new CommentTag('@group', [{ kind: 'text', text: section?.title ?? '' }]));
  }
}
