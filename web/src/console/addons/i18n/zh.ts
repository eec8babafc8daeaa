import type { en } from './en.ts'

export const zh: typeof en = {
  text: {
    title: '文字模型',
    about: '用于读取印刷的批号、日期和序列号。',
    install: '安装文字模型',
    steps: '请从模型发布方下载 inference.onnx 和 inference.yml，然后在此选择这两个文件。',
  },
  backbone: {
    title: '更准确的模型',
    about: '它漏检的表面缺陷更少，但速度较慢。产品重新示教后才会使用它。',
    install: '安装更准确的模型',
    steps:
      'Assay 将从以下地址下载 88 MB 并校验文件。如果它无法访问互联网，请自行下载该文件并在此选择。',
  },
  another: '安装其他文字模型',
  anotherHint: '产品会继续使用原有的文字模型，直到您为它选择其他模型并发布该变更。',
  chooseFiles: '选择文件',
  noFiles: '尚未选择文件',
  upload: '上传并安装',
  download: '下载并安装',
  downloading: '正在下载并校验…',
  installed: '已安装',
  missing: '未安装',
  origin: (name, time) => `由 ${name} 安装于 ${time}`,
  local: '此节点的软件包或模型文件夹中已有该模型。',
  notEverywhere: '模型已安装，但尚未到达所有节点。',
  choose: '请选择文字模型',
}
