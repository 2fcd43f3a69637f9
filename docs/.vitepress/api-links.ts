import type { MarkdownRenderer } from 'vitepress';
import { importPathOf, linkOf, modulesOf, type ApiItem } from './api-index.ts';

interface Page {
  readonly frontmatter?: { readonly api?: readonly string[] };
}

/** Links a guide to the API reference: to its modules below the title, and to each of their names where the text has it as code. */
export function linkToApi(markdown: MarkdownRenderer, index: readonly ApiItem[], base: string): void {
  const hrefOf = (item: ApiItem): string => base + linkOf(item).slice(1); // VitePress leaves raw HTML as it is
  markdown.core.ruler.push('api-links', ({ tokens, Token, env }) => {
    const { api = [] } = (env as Page).frontmatter ?? {};
    const modules = api.flatMap((name) => modulesOf(index).filter(({ title }) => title === name));
    if (modules.length === 0) return;
    const html = (type: string, content: string) => Object.assign(new Token(type, '', 0), { content });
    const names = modules.flatMap(({ children = [] }) => children).flatMap(({ children = [] }) => children);

    for (const [at, token] of tokens.entries()) {
      if (token.children === null || tokens[at - 1]?.type === 'heading_open') continue;
      let isInLink = false;
      token.children = token.children.flatMap((child) => {
        if (child.type.startsWith('link_')) isInLink = child.type === 'link_open';
        // A word in lower case, such as `map`, may be an option or a method.
        const isName = child.type === 'code_inline' && !isInLink && /[A-Z]/.test(child.content);
        const name = isName ? names.find(({ title }) => title === child.content.replace(/\(\)$/, '')) : undefined;
        if (name === undefined) return [child];
        return [html('html_inline', `<a class="name" href="${hrefOf(name)}">`), child, html('html_inline', '</a>')];
      });
    }

    const links = modules.map((module) => `<a href="${hrefOf(module)}">${importPathOf(module)}</a>`).join(' ');
    const title = tokens.findIndex(({ type }) => type === 'heading_close');
    tokens.splice(title + 1, 0, html('html_block', `<div class="related"><p>API ${links}</p></div>`));
  });
}
