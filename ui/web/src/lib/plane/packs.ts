/** Whether rscaler has made an object from one of its packs. */
export function isFromPack({ labels }: { labels?: object | undefined }): boolean {
  return Object.hasOwn(labels ?? {}, "rscaler/pack");
}
