import { defineConfig } from 'vite';
import { docsPlugin } from './docs-plugin.mjs';

/** Address of the node to which `npm run web` forwards API requests. */
const node = process.env.CARILLON_HTTP_ADDR ?? '127.0.0.1:8080';

/**
 * Sets `<base>` to the path of the web interface. In production, the server does this for each response, because the
 * path depends on the proxy.
 */
const baseOfDevelopment = {
  name: 'carillon-base',
  apply: 'serve',
  transformIndexHtml: (html) => html.replace('<base href="./"', '<base href="/ui/"'),
};

/**
 * Vite would otherwise use the `NODE_ENV` of whoever starts the build, such as a test. With any other value, it bundles
 * the development version of React, which is larger and slower.
 */
const alwaysForProduction = {
  name: 'carillon-production',
  apply: 'build',
  config() {
    process.env.NODE_ENV = 'production';
  },
};

export default defineConfig(({ command }) => ({
  // Built files refer to each other by relative paths, because a proxy may serve the web interface below any prefix.
  base: command === 'serve' ? '/ui/' : './',
  plugins: [baseOfDevelopment, alwaysForProduction, docsPlugin],
  server: { fs: { allow: ['../..'] }, proxy: { '/v1': { target: `http://${node}`, ws: true } } },
  build: {
    // Never embeds files as `data:` URLs, because the Content-Security-Policy forbids them.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    target: 'es2022',
    // What the first page shares with others would otherwise be fifty small files, which compress badly.
    rolldownOptions: { output: { codeSplitting: { groups: [{ name: 'first', tags: ['$initial'] }] } } },
  },
}));
