/** Ties the API reference to the guides of the site: modules are grouped as the guides are, and each page links to its guides. */
import { CommentTag, Converter, ReflectionKind } from 'typedoc';
import { guides, sections } from './manual.js';

/** @param {import('typedoc-plugin-markdown').MarkdownApplication} app */
export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const { name, comment } of project.children ?? []) {
      const section = sections.find((one) => one.guides.some(({ api }) => api.includes(name))) ?? sections[0];
      comment?.blockTags.push(new CommentTag('@group', [{ kind: 'text', text: section?.title ?? '' }]));
    }
  });
  app.renderer.markdownHooks.on('content.begin', ({ page: { model } }) => {
    const module = model.kindOf(ReflectionKind.Module) ? model : model.parent;
    const own = guides.filter(({ api }) => api.includes(module?.name ?? ''));
    const links = own.map(({ title, path }) => `[${title}](/${path})`).join(' ');
    return own.length === 0 ? '' : `<div class="related">\n\nGuides ${links}\n\n</div>`;
  });
}
