/** The options with which TypeDoc writes the API reference as pages of the site. */
import options, { sharedPlugins } from './typedoc.config.js';

/** @type {Partial<import('typedoc').TypeDocOptions> & import('typedoc-plugin-markdown').PluginOptions} */
export default {
  ...options,
  plugin: ['typedoc-plugin-markdown', ...sharedPlugins, './scripts/site/plugin.js'],
  projectDocuments: [], // VitePress renders the guides
  theme: 'short',
  treatWarningsAsErrors: false,
  entryFileName: 'index',
  navigation: { includeGroups: true, includeFolders: false },
  hidePageHeader: true,
  hideBreadcrumbs: true,
  pageTitleTemplates: {
    index: 'API reference',
    module: ({ name }) => (name === 'quorate' ? name : `quorate/${name}`),
    member: ({ rawName }) => rawName.replace(/[<(].*/s, ''),
  },
  useCodeBlocks: true,
  expandObjects: true,
  expandParameters: true,
  sanitizeComments: true,
  useHTMLEncodedBrackets: true,
  indexFormat: 'table',
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  classPropertiesFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  propertyMembersFormat: 'table',
  tableColumnSettings: { hideInherited: true, hideOverrides: true, hideModifiers: true, hideSources: true },
};
