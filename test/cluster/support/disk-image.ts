import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

const run = (command: string, ...args: readonly string[]): void => void execFileSync(command, args, { stdio: 'pipe' });

/** An ext4 file system in a disk image. The disk can fail, or be restored to a saved state. */
export class DiskImage {
  readonly directory: string;
  readonly #folder: string;
  readonly #image: string;
  readonly #sizeBytes: number;
  #isMounted = false;

  private constructor(folder: string, sizeBytes: number) {
    this.#folder = folder;
    this.#sizeBytes = sizeBytes;
    this.#image = path.join(folder, 'image');
    this.directory = path.join(folder, 'disk');
  }

  /** Returns the reason if this process can't mount a disk image. */
  static make(sizeBytes: number): DiskImage | string {
    if (process.platform !== 'linux') return 'disk images can only be mounted on Linux';
    const folder = mkdtempSync(path.join(tmpdir(), 'carillon-disk-'));
    const disk = new DiskImage(folder, sizeBytes);
    try {
      // Nodes in network namespaces also have separate mount namespaces. The mount is shared with them, so that the
      // disk is unmounted there, too. Otherwise, the old file system would remain in use.
      run('mount', '--bind', folder, folder);
      run('mount', '--make-shared', folder);
      mkdirSync(disk.directory);
      disk.format();
      return disk;
    } catch (error) {
      spawnSync('umount', [folder]);
      rmSync(folder, { recursive: true });
      return `this process can't mount a disk image: ${String(error)}`;
    }
  }

  /** Replaces the file system with an empty one. */
  format(): void {
    this.#removeImage();
    run('truncate', `--size=${this.#sizeBytes}`, this.#image);
    run('mkfs.ext4', '-q', '-F', this.#image);
    this.mount();
    const left = readdirSync(this.directory).filter((name) => name !== 'lost+found');
    if (left.length > 0) throw new Error(`the new disk isn't empty, but contains ${left.join(', ')}`);
  }

  mount(): void {
    run('mount', '-o', 'loop,errors=remount-ro', this.#image, this.directory);
    this.#isMounted = true;
  }

  unmount(): void {
    run('umount', this.directory);
    this.#isMounted = false;
  }

  /** Makes the file system read-only, as after an I/O error. */
  fail(): void {
    run('mount', '-o', 'remount,abort', this.directory);
  }

  /** Saves the current state of the disk. Nothing may be written to it in the meantime. */
  save(): void {
    writeFileSync(this.#mark, '');
    // Unmounting only writes everything to the image if no other mount namespace has the disk.
    run('fsfreeze', '--freeze', this.directory);
    try {
      run('cp', '--sparse=always', this.#image, this.#savedImage);
    } finally {
      run('fsfreeze', '--unfreeze', this.directory);
    }
    rmSync(this.#mark);
  }

  /** Restores the saved state of the disk. */
  putBack(): void {
    this.#removeImage();
    run('cp', '--sparse=always', this.#savedImage, this.#image);
    this.mount();
    if (!existsSync(this.#mark)) throw new Error("the saved state of the disk wasn't restored");
  }

  dispose(): void {
    this.unmount();
    // Only the disk must be released at once. Another process may still be using the folder around it.
    run('umount', '--lazy', this.#folder);
    rmSync(this.#folder, { recursive: true });
  }

  /**
   * A process that has called `unshare --mount`, for example in another test, keeps the old file system in use. Mounting
   * the same file would return that file system, whatever the file contains. So new contents need a new file.
   */
  #removeImage(): void {
    if (this.#isMounted) this.unmount();
    rmSync(this.#image, { force: true });
  }

  /** A file that only exists in the saved state, which shows whether that was restored. */
  get #mark(): string {
    return path.join(this.directory, 'saved');
  }

  get #savedImage(): string {
    return path.join(this.#folder, 'saved-image');
  }
}
