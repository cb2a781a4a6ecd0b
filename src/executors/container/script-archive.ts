const BLOCK_BYTES = 512;

/** Returns a tar archive with one file, which belongs to root, and which all users of the container can read and run. */
export function scriptArchive(name: string, text: string): Uint8Array {
  const content = Buffer.from(text);
  const contentBlocks = Math.ceil(content.length / BLOCK_BYTES);
  // The header is followed by the content, and by two empty blocks that mark the end.
  const archive = Buffer.alloc((1 + contentBlocks + 2) * BLOCK_BYTES);
  const writeNumber = (value: number, offset: number, digits: number): number =>
    archive.write(value.toString(8).padStart(digits, '0'), offset);
  archive.write(name, 0);
  writeNumber(0o555, 100, 7);
  writeNumber(content.length, 124, 11);
  // The checksum is computed as if its own field contained spaces. The type 0 is a regular file.
  archive.write(`${' '.repeat(8)}0`, 148);
  archive.write('ustar\u000000', 257);
  const checksum = archive.subarray(0, BLOCK_BYTES).reduce((sum, byte) => sum + byte, 0);
  writeNumber(checksum, 148, 7);
  content.copy(archive, BLOCK_BYTES);
  return archive;
}
