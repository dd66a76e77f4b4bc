"""Creates the Auto Scaling group `web` in the lab's moto, and prints the ARN of its target group."""

import boto3


def client(service):
    return boto3.client(
        service, "eu-west-1", endpoint_url="http://127.0.0.1:5000", aws_access_key_id="test", aws_secret_access_key="test"
    )


ec2 = client("ec2")
elb = client("elbv2")
subnet, other_subnet, *_ = ec2.describe_subnets()["Subnets"]
image = ec2.describe_images()["Images"][0]["ImageId"]
ec2.create_launch_template(LaunchTemplateName="web", LaunchTemplateData={"ImageId": image, "InstanceType": "t3.micro"})
created = elb.create_target_group(Name="web", Protocol="HTTP", Port=80, VpcId=subnet["VpcId"])
target_group = created["TargetGroups"][0]["TargetGroupArn"]
balancer = elb.create_load_balancer(Name="web", Subnets=[subnet["SubnetId"], other_subnet["SubnetId"]])["LoadBalancers"][0]
elb.create_listener(
    LoadBalancerArn=balancer["LoadBalancerArn"],
    Protocol="HTTP",
    Port=80,
    DefaultActions=[{"Type": "forward", "TargetGroupArn": target_group}],
)
client("autoscaling").create_auto_scaling_group(
    AutoScalingGroupName="web",
    LaunchTemplate={"LaunchTemplateName": "web"},
    MinSize=1,
    MaxSize=2,
    VPCZoneIdentifier=subnet["SubnetId"],
    TargetGroupARNs=[target_group],
    HealthCheckType="ELB",
)
print(target_group)
