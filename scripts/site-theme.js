/** Shorter pages of the API reference: they leave out what a signature already shows, and where a member is inherited from. */
import { MarkdownTheme, MarkdownThemeContext } from 'typedoc-plugin-markdown';

export class ShortTheme extends MarkdownTheme {
  /** @override @type {MarkdownTheme['getRenderContext']} */
  getRenderContext(page) {
    const context = new MarkdownThemeContext(this, page, this.application.options);
    const { accessor, signatureReturns, unionType } = context.partials;
    context.partials.inheritance = () => '';
    context.partials.accessor = (model, options) => accessor(model, options).replace(/^#+ [GS]et Signature$/gm, '');
    context.partials.unionType = (model) => unionType(model).replace(/^\s*\\\| /, '');
    context.partials.signatureReturns = (model, options) => {
      const text = signatureReturns(model, options);
      return model.comment?.getTag('@returns') !== undefined || /\]\(|\n\|/.test(text) ? text : '';
    };
    return context;
  }
}
