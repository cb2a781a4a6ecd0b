// Compiles `lmdb` for the packages of `npm run package`. The binary from the npm registry requires glibc 2.34, which
// RHEL 8, Ubuntu 20.04 and Debian 11 don't have. So the packages contain one that was compiled against glibc 2.28, the
// version that Node.js requires.
import * as fs from 'node:fs';
import { join } from 'node:path';
import { installLocked, lockedVersion } from './conda.mjs';

export const prebuiltGlibc = '2.34';
/** The name of the compiler for each architecture: as a package, and as a prefix of its programs. */
const compilers = {
  x64: { package: 'gxx_linux-64', prefix: 'x86_64-conda-linux-gnu' },
  arm64: { package: 'gxx_linux-aarch64', prefix: 'aarch64-conda-linux-gnu' },
};

/**
 * Replaces the prebuilt binary in `modules`. The compiler and the C library come from conda-forge, and are installed in
 * `work`. `run` runs a command in a folder with an environment. `nodeFolder` contains Node.js for `arch`, with its
 * header files.
 */
export async function compileLmdb({ run, env, npm, modules, nodeFolder, arch, work }) {
  if (process.arch !== 'x64') throw new Error('the pinned compilers only run on x64');
  const compiler = compilers[arch];
  const environment = `compiler-${arch}`;
  const tools = join(work, environment);
  installLocked(environment, tools);
  const compilerVersion = lockedVersion(environment, compiler.package);
  // With this file, the compiler would add its own folder to the places where the binary looks for libraries. On other
  // machines, anyone could create this folder.
  fs.rmSync(join(tools, 'lib', 'gcc', compiler.prefix, compilerVersion, 'specs'));
  const tool = (name) => join(tools, 'bin', `${compiler.prefix}-${name}`);
  const settings = {
    ...env,
    PATH: `${join(tools, 'bin')}:${env.PATH}`,
    CC: tool('gcc'),
    CXX: tool('g++'),
    AR: tool('ar'),
    // Hides the many warnings of the compiler.
    CFLAGS: '-w',
    CXXFLAGS: '-w',
    // The C++ library of the compiler is newer than those of the systems. The last option removes debugging information,
    // which contains the path of the temporary folder.
    LDFLAGS: '-static-libstdc++ -static-libgcc -s',
    // The functions of V8 are different in each version of Node.js.
    ENABLE_V8_FUNCTIONS: 'false',
  };
  const folder = join(modules, 'lmdb');
  const gyp = ['node-gyp', 'rebuild', '--silent', `--arch=${arch}`, `--nodedir=${nodeFolder}`];
  await run(join(modules, '..'), settings, ...npm, 'explore', 'lmdb', '--', ...gyp);
  const binaries = join(modules, '@lmdb', `lmdb-linux-${arch}`);
  for (const name of fs.readdirSync(binaries)) if (name.endsWith('.node')) fs.rmSync(join(binaries, name));
  fs.copyFileSync(join(folder, 'build', 'Release', 'lmdb.node'), join(binaries, 'node.napi.glibc.node'));
  fs.rmSync(join(folder, 'build'), { recursive: true });
  fs.rmSync(tools, { recursive: true });
}
